// Package consensus replicates the state of package placement/state with hashicorp/raft, which
// stores its log in bbolt. It adds what a media node on a WAN needs:
//
//   - checksums on everything that is stored;
//   - a new server ID when the store was lost, and with it the votes that the server gave;
//   - a deadline for every operation;
//   - a watchdog that abandons Raft when the disk stalls.
//
// An error of the store never ends the process. The node abandons Raft instead, continues to
// serve media, and State returns the last state.
//
// Raft identifies and addresses servers as name@incarnation, where the incarnation belongs to
// the store. Config.Dial resolves the name, so nodes may change their IP address.
package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// Config configures a server. Listener and Dial carry Raft between nodes and must authenticate
// them, because whoever can connect can vote.
type Config struct {
	Name string // name of this node
	Dir  string // empty keeps everything in memory, with a new incarnation after each start

	Listener net.Listener
	// Dial connects to the Raft listener of the named node and verifies its name.
	Dial func(ctx context.Context, node string) (net.Conn, error)

	Timings Timings // zero values mean defaults
	Log     *slog.Logger

	// OnApply, if set, is called with each command before it changes State, in order. State alone does
	// not tell why something changed. It must return quickly. A snapshot from another server replaces
	// commands, which are then never seen.
	OnApply func(*meshpb.Command)

	// Disk, if set, is called before each write, so that tests can stall or fail it.
	Disk func(op string) error
}

// Consensus is one Raft server. Its methods may be called from any goroutine.
type Consensus struct {
	cfg     Config
	id      string // incarnation
	damaged bool

	raft  *raft.Raft
	fsm   *fsm
	layer *streamLayer
	trans *raft.NetworkTransport
	store *checksumStore
	close func() error // closes the files

	inFlight     chan struct{} // has one element for each operation in flight
	ctx          context.Context
	stop         context.CancelFunc
	tasks        sync.WaitGroup // goroutines of this package
	raftDown     chan struct{}  // closed when Raft has shut down
	shutDownOnce sync.Once

	mu                sync.Mutex
	leadershipChanged chan struct{} // under mu: closed and replaced when leadership changes
	failure           error         // under mu: why Raft was abandoned
	timings           Timings       // under mu: currently in use
	watchers          []*watcher    // under mu

	leaderless *stopwatch // runs while no leader is known
	commits    commits
}

// maxName keeps a server ID, which is the name and the incarnation, below 256 bytes: its length
// is sent as one byte.
const maxName = 200

// maxRPCsInFlight turns pipelining off. With it, Raft 1.7.3 stops sending its log to a follower for
// ever, and cannot shut down, if the follower refuses a request while another one is on its way, for
// example because its disk is full. Without it, a command may wait for the answer to the one before.
const maxRPCsInFlight = 1

// Open starts a server. It fails if the directory cannot be used, for example because another
// process uses it. If the directory has a damaged store, Open moves that store aside and starts
// with a new, empty one that belongs to no cluster (see Damaged).
func Open(cfg Config) (*Consensus, error) {
	if cfg.Name == "" || len(cfg.Name) > maxName || strings.Contains(cfg.Name, "@") || cfg.Listener == nil || cfg.Dial == nil {
		return nil, errors.New("consensus: a name without @ of at most 200 bytes, a listener and a dialer are needed")
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	cfg.Timings = cfg.Timings.withDefaults()
	c := &Consensus{
		cfg:               cfg,
		timings:           cfg.Timings,
		fsm:               newFSM(cfg.OnApply),
		inFlight:          make(chan struct{}, maxApplies),
		raftDown:          make(chan struct{}),
		leadershipChanged: make(chan struct{}),

		leaderless: newStopwatch(),
		commits:    commits{signal: make(chan struct{}, 1)},
	}
	c.leaderless.start()
	c.ctx, c.stop = context.WithCancel(context.Background())
	c.layer = newStreamLayer(cfg)
	if err := c.start(); err != nil {
		c.stop()
		if c.trans != nil {
			c.trans.Close()
		}
		c.layer.Close()
		return nil, err
	}
	c.tasks.Go(c.observeLeadership)
	c.tasks.Go(c.notifyWatchers)
	c.tasks.Go(c.announceCommits)
	if cfg.Dir != "" {
		c.tasks.Go(c.watchDisk)
	}
	return c, nil
}

// start opens the store and runs Raft on it. If Raft cannot start, it moves the store aside and
// tries once more with a new one.
func (c *Consensus) start() error {
	files, err := openFiles(c.cfg)
	for try := 0; ; try++ {
		if err != nil {
			return err
		}
		err = c.startRaft(files)
		if err == nil {
			return nil
		}
		files.close()
		if try > 0 || c.cfg.Dir == "" {
			return fmt.Errorf("consensus: start: %w", err)
		}
		c.cfg.Log.Error("raft could not start from its store", "err", err)
		c.fsm = newFSM(c.cfg.OnApply)
		files, err = replaceFiles(c.cfg)
	}
}

func (c *Consensus) startRaft(files *files) (err error) {
	log := raftLogger(c.cfg.Log)
	c.id, c.damaged, c.store, c.close = files.incarnation, files.damaged, files.store, files.close
	c.layer.setID(serverID(c.cfg.Name, c.id))
	conf := raft.DefaultConfig()
	conf.LocalID = serverID(c.cfg.Name, c.id)
	conf.HeartbeatTimeout = c.cfg.Timings.Heartbeat
	conf.ElectionTimeout = c.cfg.Timings.Election
	conf.LeaderLeaseTimeout = c.cfg.Timings.Lease
	conf.CommitTimeout = c.cfg.Timings.Commit
	conf.ShutdownOnRemove = false // a removed server keeps running and may be added again
	conf.Logger = log
	conf.NoLegacyTelemetry = true
	if c.trans == nil {
		c.trans = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream:                  c.layer,
			MaxPool:                 3,
			Timeout:                 c.cfg.Timings.RPC,
			MaxRPCsInFlight:         maxRPCsInFlight,
			Logger:                  log,
			MsgpackUseNewTimeFormat: true,
		})
	}
	// Raft panics on some stores that pass verification, such as one with a configuration entry
	// that cannot be decoded.
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("raft: %v", p)
		}
	}()
	trans := &retryTransport{NetworkTransport: c.trans, stop: c.ctx.Done()}
	c.raft, err = raft.NewRaft(conf, c.fsm, files.store, files.store, files.snapshots, trans)
	if err != nil {
		return err
	}
	trans.raft.Store(c.raft)
	files.store.setOnFatal(c.abandonRaft)
	return nil
}

// Name returns this node's name.
func (c *Consensus) Name() string { return c.cfg.Name }

// Incarnation returns the ID of the store. It changes when the store is new.
func (c *Consensus) Incarnation() string { return c.id }

// Damaged reports whether Open found a damaged store and started a new one. Such a server must
// wait until the others add it, and never bootstrap a cluster.
func (c *Consensus) Damaged() bool { return c.damaged }

// State returns the replicated state as applied on this server. It never blocks.
func (c *Consensus) State() *state.State { return c.fsm.state.Load() }

// Applied returns the index of the last log entry applied on this server.
func (c *Consensus) Applied() uint64 { return c.raft.AppliedIndex() }

// Failed returns why Raft was abandoned, or nil while it runs.
func (c *Consensus) Failed() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failure
}

// abandonRaft shuts Raft down for good on this node. The process continues, and State still
// works. It does not wait, because goroutines of Raft may call it.
func (c *Consensus) abandonRaft(why error) {
	c.mu.Lock()
	first := c.failure == nil && c.ctx.Err() == nil
	if first {
		c.failure = why
	}
	c.mu.Unlock()
	if first {
		c.cfg.Log.Error("raft abandoned, running without it", "err", why)
		c.shutDownOnce.Do(c.shutDownRaft)
	}
}

// shutDownRaft shuts Raft down in the background. raftDown is closed when that is done.
func (c *Consensus) shutDownRaft() {
	c.layer.setIsolated(true)
	go func() {
		defer close(c.raftDown)
		c.raft.Shutdown().Error()
		c.trans.Close()
		c.trans.CloseStreams()
		c.layer.Close()
		c.layer.waitAccepted()
		c.close()
		c.signalLeadership()
	}()
}

// closeTimeout is how long Close waits for a disk that does not respond.
const closeTimeout = 10 * time.Second

// Close stops the server and waits for its goroutines. It returns an error if a stalled disk
// still blocks some of them after 10 s.
func (c *Consensus) Close() error {
	c.stop()
	c.shutDownOnce.Do(c.shutDownRaft)
	select {
	case <-c.raftDown:
	case <-time.After(closeTimeout):
		return errors.New("consensus: the disk still blocks the store")
	}
	c.tasks.Wait()
	return nil
}

func serverID(name, incarnation string) raft.ServerID {
	return raft.ServerID(name + "@" + incarnation)
}

func serverAddress(name, incarnation string) raft.ServerAddress {
	return raft.ServerAddress(serverID(name, incarnation))
}

func splitID(id raft.ServerID) (name, incarnation string) {
	name, incarnation, _ = strings.Cut(string(id), "@")
	return name, incarnation
}
