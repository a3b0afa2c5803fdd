// Package soleserver keeps a second server from starting with the Redis settings of a livekit.yaml. LiveKit's servers
// share their rooms through Redis, whereas each node would be a cluster of its own, and split every room.
//
// A server holds one expiring key in Redis. It does not depend on Redis: it starts if that is unreachable, and never
// stops because of it.
package soleserver

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"

	"maille/node/config/migrate"
	"maille/node/util/pause"
	"maille/relay/fault"
)

const (
	key = "maille:sole-server"
	// lease is how long a crashed server delays a successor with another data directory.
	lease         = 6 * time.Second
	renewInterval = lease / 3
	// retryInterval applies after a failure. It is long, because an operator may have removed Redis.
	retryInterval = time.Minute
	// requestTimeout limits how long an unreachable Redis delays a start or a shutdown.
	requestTimeout = 2 * time.Second
)

// ErrTaken means that another server holds the key.
var ErrTaken = errors.New("another server runs with the same redis settings, and the two would split every room, " +
	"because nodes do not form a cluster through Redis. Stop that server first, or join this one to it. " +
	"If they serve separate applications, remove the redis settings. See:  maille help migrate")

// Config configures Claim. All fields are required.
type Config struct {
	Redis migrate.Redis
	// ID identifies the server's cluster across restarts. Redis stores it.
	ID   string
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	Log  *slog.Logger
}

// Claim takes the key, or returns ErrTaken, and holds it until release is called.
func Claim(ctx context.Context, cfg Config) (release func(), _ error) {
	err := cfg.exchange(ctx, cfg.take)
	if errors.Is(err, ErrTaken) && pause.For(ctx, lease) { // its holder may have crashed
		err = cfg.exchange(ctx, cfg.take)
	}
	if errors.Is(err, ErrTaken) {
		return nil, err
	}
	holding, stop := context.WithCancel(context.WithoutCancel(ctx)) // a draining server still has its rooms
	var wg sync.WaitGroup
	fault.Critical(&wg, func() { cfg.hold(holding, err) })
	return func() { stop(); wg.Wait() }, nil
}

// hold takes the result of the first attempt.
func (cfg Config) hold(ctx context.Context, err error) {
	for warned := false; ; {
		interval := retryInterval
		switch {
		case err == nil:
			interval, warned = renewInterval, false
		case errors.Is(err, ErrTaken):
			cfg.Log.Error("rooms are split between two servers", "err", err)
		case !warned:
			warned = true
			cfg.Log.Warn("cannot ask Redis whether another server runs with this configuration; run only one", "err", err)
			interval = renewInterval // Redis may only be restarting
		}
		if !pause.For(ctx, interval) {
			break
		}
		err = cfg.exchange(context.WithoutCancel(ctx), cfg.take)
	}
	if err == nil {
		_ = cfg.exchange(context.WithoutCancel(ctx), cfg.give) // otherwise the key expires
	}
}

// take acquires or renews the key.
func (cfg Config) take(c redis.Conn) error {
	if reply, err := c.Do("SET", key, cfg.ID, "NX", "PX", lease.Milliseconds()); err != nil || reply != nil {
		return err
	}
	return cfg.ifHeld(c, "PEXPIRE", key, lease.Milliseconds())
}

func (cfg Config) give(c redis.Conn) error { return cfg.ifHeld(c, "DEL", key) }

// ifHeld sends a command unless another server holds the key.
func (cfg Config) ifHeld(c redis.Conn, command string, args ...any) error {
	switch holder, err := redis.String(c.Do("GET", key)); {
	case err == redis.ErrNil:
	case err != nil:
		return err
	case holder != cfg.ID:
		return ErrTaken
	}
	_, err := c.Do(command, args...)
	return err
}
