// Package lifecycle makes sure that the start and the end of every room and session are published, even if the
// responsible node fails.
//
//   - rooms.go derives room_started and room_finished from the Raft state.
//   - sessions.go connects the node's events.Log, which derives the participants' events, to the cluster.
//   - disk.go keeps the open rooms and sessions across a crash.
package lifecycle

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"maille/node/cluster"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/room/events"
	"maille/node/store"
	"maille/placement/state"
	"maille/relay/fault"
)

// tickInterval is how often missing sessions and the leadership are checked. It delays the report of a timeout.
const tickInterval = 500 * time.Millisecond

// Config configures a Service.
type Config struct {
	Config  config.Config
	Cluster *cluster.Cluster
	Raft    cluster.Log
	// Stored is the Raft state found on disk at startup.
	Stored *state.State
	// Leader returns the name of the Raft leader, or "".
	Leader func() string
	Store  *store.Store
	Events *feature.Events
	Faults *fault.Monitor
	Log    *slog.Logger
}

// Service publishes the events of a node's rooms and sessions.
type Service struct {
	cfg      Config
	disk     *disk
	rooms    *rooms
	sessions *events.Log
	unwatch  func()
	ctx      context.Context // canceled by Leave
	cancel   context.CancelFunc
	wg       sync.WaitGroup
}

// Open loads the rooms and sessions that were open when the node stopped.
func Open(cfg Config) (*Service, error) {
	d := new(disk)
	saved, err := d.open(&cfg.Config, events.Retention, cfg.Cluster.Now())
	if err != nil {
		return nil, err
	}
	s := &Service{cfg: cfg, disk: d, rooms: newRooms(cfg.Cluster.Self(), cfg.Stored, cfg.Events, d, saved), unwatch: func() {}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.sessions = events.New(newSessionNode(cfg, d))
	for _, e := range saved.sessions {
		s.sessions.Restore(e, saved.at)
	}
	cfg.Config.OnReload(func() {
		if _, err := d.open(cfg.Config.Current(), 0, cfg.Cluster.Now()); err != nil {
			cfg.Log.Error("webhooks will be incomplete after a crash", "err", err)
		}
	})
	queryMethod.Serve(cfg.Cluster, s.answer)
	return s, nil
}

// Sessions returns the Log to which the node's rooms pass their roster changes.
func (s *Service) Sessions() *events.Log { return s.sessions }

// Start follows the Raft state until Close is called, and resolves missing sessions until Leave is.
func (s *Service) Start() {
	s.unwatch = s.cfg.Raft.Watch(func(st *state.State) { s.rooms.follow(st, s.cfg.Leader(), s.cfg.Cluster.Now()) })
	s.cfg.Faults.Loop(s.ctx, &s.wg, "lifecycle", s.run)
}

func (s *Service) run() {
	tick := time.NewTicker(tickInterval)
	defer tick.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-tick.C:
		}
		now := s.cfg.Cluster.Now()
		s.disk.tick(now)
		s.rooms.observe(s.cfg.Leader(), now)
		if q := s.sessions.Due(now, s.cfg.Raft.Quorum()); len(q.Sids) > 0 {
			s.resolve(q)
		}
	}
}

// Leave stops reporting missing sessions, because the webhook outbox is about to close.
func (s *Service) Leave() {
	s.cancel()
	s.wg.Wait()
}

// Close implements feature.Feature.
func (s *Service) Close() error {
	s.Leave()
	s.unwatch()
	return s.disk.close()
}
