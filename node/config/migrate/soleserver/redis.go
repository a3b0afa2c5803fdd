package soleserver

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"github.com/gomodule/redigo/redis"

	"maille/node/config/migrate"
)

// exchange calls work on a new connection to the Redis server that has the key.
func (cfg Config) exchange(ctx context.Context, work func(redis.Conn) error) (err error) {
	r := cfg.Redis
	for _, address := range r.Addresses {
		if r.SentinelMaster != "" {
			if address, err = cfg.master(ctx, address); err != nil {
				continue
			}
		}
		err = cfg.connect(ctx, address, r.Username, r.Password, r.DB, work)
		if words := wordsOf(err); len(words) == 3 && words[0] == "MOVED" { // to another member of a Redis cluster
			err = cfg.connect(ctx, words[2], r.Username, r.Password, r.DB, work)
		}
		if err == nil || errors.Is(err, ErrTaken) {
			break
		}
	}
	if words := wordsOf(err); len(words) > 0 { // the rest can quote a command, and so a password
		return fmt.Errorf("the server answered %.20q", words[0])
	}
	return err
}

// wordsOf returns nothing unless the error is the server's reply.
func wordsOf(err error) []string {
	reply, _ := errors.AsType[redis.Error](err)
	return strings.Fields(string(reply))
}

func (cfg Config) master(ctx context.Context, sentinel string) (address string, err error) {
	err = cfg.connect(ctx, sentinel, cfg.Redis.SentinelUsername, cfg.Redis.SentinelPassword, 0, func(c redis.Conn) error {
		reply, err := redis.Strings(c.Do("SENTINEL", "get-master-addr-by-name", cfg.Redis.SentinelMaster))
		switch {
		case err != nil && err != redis.ErrNil:
			return err
		case len(reply) != 2:
			return errors.New("the sentinel does not know redis.sentinel_master_name")
		}
		address = net.JoinHostPort(reply[0], reply[1])
		return nil
	})
	return address, err
}

func (cfg Config) connect(ctx context.Context, address, user, password string, db int64, work func(redis.Conn) error) error {
	secure, err := tlsConfig(cfg.Redis.TLS)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	c, err := redis.DialContext(ctx, "tcp", address, redis.DialContextFunc(cfg.Dial),
		redis.DialUsername(user), redis.DialPassword(password), redis.DialDatabase(int(db)),
		redis.DialUseTLS(secure != nil), redis.DialTLSConfig(secure), redis.DialTLSHandshakeTimeout(requestTimeout),
		redis.DialReadTimeout(requestTimeout), redis.DialWriteTimeout(requestTimeout))
	if err != nil {
		return err
	}
	defer c.Close()
	return work(c)
}

func tlsConfig(t *migrate.RedisTLS) (c *tls.Config, err error) {
	if t == nil {
		return nil, nil
	}
	c = &tls.Config{ServerName: t.ServerName, InsecureSkipVerify: t.Insecure}
	if t.CAFile != "" {
		text, err := os.ReadFile(t.CAFile)
		if err != nil {
			return nil, err
		}
		c.RootCAs = x509.NewCertPool()
		c.RootCAs.AppendCertsFromPEM(text) // without a certificate, the handshake fails
	}
	if t.CertFile != "" {
		c.Certificates = make([]tls.Certificate, 1)
		c.Certificates[0], err = tls.LoadX509KeyPair(t.CertFile, t.KeyFile)
	}
	return c, err
}
