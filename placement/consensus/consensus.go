// Package consensus replicates the state of package placement/state using hashicorp/raft, with the log stored in bbolt.
// It adds the features that a media node on a WAN needs:
//
//   - checksums on all stored data;
//   - a new server ID whenever the store, and with it the server's voting record, is lost;
//   - a deadline for every operation;
//   - a watchdog that gives up leadership while the disk is stalled or slow.
//
// A storage error never terminates the process. Instead the node abandons Raft and keeps serving media, and State
// returns the last known state.
//
// The log is compacted with the library's defaults: every 8,192 commands, at most every 2 to 4 minutes, keeping the last
// 10,240.
//
// Raft identifies and addresses servers as name@incarnation, where the incarnation identifies the store. Config.Dial
// resolves the name, so nodes may change their IP address.
package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// Config configures a server. Listener and Dial carry Raft traffic between nodes and must authenticate peers, because
// any peer that can connect can vote.
type Config struct {
	Name string // name of this node
	Dir  string // data directory; if empty, state is kept in memory and each start gets a new incarnation

	Listener net.Listener
	// Dial connects to the Raft listener of the named node and verifies its name.
	Dial func(ctx context.Context, node string) (net.Conn, error)

	Timings Timings // zero values mean defaults
	Log     *slog.Logger

	// OnApply, if set, is called with each command in log order, before the command changes State. It lets the caller
	// see why the state changed, which State alone does not show. It must return quickly. It is not called for commands
	// covered by a snapshot received from another server.
	OnApply func(*meshpb.Command)

	// Disk, if set, is called before each write, so that tests can stall or fail it.
	Disk func(op string) error
}

// Consensus is one Raft server. Its methods may be called from any goroutine.
type Consensus struct {
	settledTerm atomic.Uint64 // see Settle
	settling    chan struct{} // holds a token while Settle writes to the log

	cfg     Config
	id      string // incarnation
	damaged bool
	stored  *state.State // state recovered from the store at startup; see Stored

	raft  *raft.Raft
	fsm   *fsm
	layer *streamLayer
	trans *raft.NetworkTransport
	retry *retryTransport // wraps trans
	store *checksumStore
	close func() error // closes the files

	inFlight     chan struct{} // semaphore with one element per operation in flight
	ctx          context.Context
	stop         context.CancelFunc
	tasks        sync.WaitGroup // goroutines started by this package
	raftDown     chan struct{}  // closed when Raft has shut down
	shutDownOnce sync.Once

	mu                sync.Mutex
	leadershipChanged chan struct{} // guarded by mu; closed and replaced when leadership changes
	failure           error         // guarded by mu; why Raft was abandoned
	disk              DiskState     // guarded by mu
	timings           Timings       // guarded by mu; the timings currently in use
	watchers          []*watcher    // guarded by mu

	leaderless *stopwatch // measures how long no leader has been known
	stable     *stopwatch // restarts when leadership changes
	commits    commits
}

// maxNameLength keeps a server ID (name and incarnation) below 256 bytes, because its length is sent as a single byte.
const maxNameLength = 200

// maxRPCsInFlight disables pipelining. With pipelining, if a follower rejects a request while another is in flight, for
// example because its disk is full, Raft 1.7.3 permanently stops replicating to that follower and cannot shut down. The
// cost of disabling it is that a command may have to wait for the response to the previous one.
const maxRPCsInFlight = 1

// Open starts a server. It fails if the directory cannot be used, for example because another process is using it. If
// the directory contains a damaged store, Open moves it aside and starts with a new, empty store that is not part of
// any cluster (see Damaged).
func Open(cfg Config) (*Consensus, error) {
	if cfg.Name == "" || len(cfg.Name) > maxNameLength || strings.Contains(cfg.Name, "@") || cfg.Listener == nil || cfg.Dial == nil {
		return nil, errors.New("consensus: a name (at most 200 bytes, without @), a listener and a dialer are required")
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	cfg.Timings = cfg.Timings.withDefaults()
	c := &Consensus{
		cfg:               cfg,
		timings:           cfg.Timings,
		settling:          make(chan struct{}, 1),
		fsm:               newFSM(cfg.OnApply),
		inFlight:          make(chan struct{}, maxInFlight),
		raftDown:          make(chan struct{}),
		leadershipChanged: make(chan struct{}),

		leaderless: newStopwatch(),
		stable:     newStopwatch(),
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
	fault.Critical(&c.tasks, c.observeLeadership)
	fault.Critical(&c.tasks, c.notifyWatchers)
	fault.Critical(&c.tasks, c.announceCommits)
	if cfg.Dir != "" {
		fault.Critical(&c.tasks, c.watchDisk)
		fault.Critical(&c.tasks, c.scrubLoop)
	}
	return c, nil
}

// start opens the store and runs Raft on it. If Raft fails to start, it moves the store aside and retries once with a
// new one.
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
	conf.MaxAppendEntries = maxBatchEntries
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
	c.stored = state.New()
	if stored, _, err := files.load(); err == nil {
		c.stored = stored.State
		c.fsm.decoded.Store(stored.snapshot)
	}
	c.retry = &retryTransport{NetworkTransport: c.trans, stop: c.ctx.Done()}
	c.raft, err = raft.NewRaft(conf, c.fsm, files.store, files.store, files.snapshots, c.retry)
	c.fsm.decoded.Store(nil)
	if err != nil {
		return err
	}
	c.retry.raft.Store(c.raft)
	files.store.setOnFatal(c.abandonRaft)
	return nil
}

// Name returns this node's name.
func (c *Consensus) Name() string { return c.cfg.Name }

// Incarnation returns the ID of the store. It changes whenever the store is recreated.
func (c *Consensus) Incarnation() string { return c.id }

// Damaged reports whether Open found a damaged store and replaced it. Such a server must wait for the cluster to add
// it, and must never bootstrap a cluster.
func (c *Consensus) Damaged() bool { return c.damaged }

// State returns the replicated state as applied on this server. It never blocks.
func (c *Consensus) State() *state.State { return c.fsm.state.Load() }

// Stored returns the state that results from replaying the entire log that this server had at startup. After a restart,
// State starts from the last snapshot and advances only once a leader has confirmed the log, so until then Stored is
// more up to date. It may include commands that will never be committed.
func (c *Consensus) Stored() *state.State { return c.stored }

// Applied returns the index of the last log entry applied on this server.
func (c *Consensus) Applied() uint64 { return c.raft.AppliedIndex() }

// Failed returns the reason why Raft was abandoned, or nil while Raft is running.
func (c *Consensus) Failed() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failure
}

// abandonRaft permanently shuts down Raft on this node. The process keeps running, and State still works. It does not
// block, because it may be called from Raft's own goroutines.
func (c *Consensus) abandonRaft(why error) {
	c.mu.Lock()
	first := c.failure == nil && c.ctx.Err() == nil
	if first {
		c.failure = why
	}
	c.mu.Unlock()
	if first {
		c.cfg.Log.Error("raft was shut down after a fatal error; continuing without it", "err", why)
		c.shutDownOnce.Do(c.shutDownRaft)
	}
}

// shutDownRaft shuts Raft down in the background. raftDown is closed when that is done.
func (c *Consensus) shutDownRaft() {
	c.layer.setIsolated(true)
	c.layer.cancel() // Raft waits for its dials, which take seconds if a server's machine is off
	fault.Critical(nil, func() {
		defer close(c.raftDown)
		c.raft.Shutdown().Error()
		c.trans.Close()
		c.trans.CloseStreams()
		c.layer.Close()
		c.layer.waitAccepted()
		c.close()
		c.signalLeadership()
	})
}

// closeTimeout is how long Close waits for an unresponsive disk.
const closeTimeout = 10 * time.Second

// Close stops the server and waits for its goroutines. It returns an error if a stalled disk
// still blocks some of them after 10 s.
func (c *Consensus) Close() error {
	c.stop()
	c.shutDownOnce.Do(c.shutDownRaft)
	select {
	case <-c.raftDown:
	case <-time.After(closeTimeout):
		return errors.New("consensus: timed out closing the store: the disk is still stalled")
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
