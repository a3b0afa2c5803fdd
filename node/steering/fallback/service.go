package fallback

import (
	"context"
	"sync"

	"maille/node/feature"
	"maille/node/quality/connevent"
	"maille/node/room"
	"maille/node/store"
	"maille/placement/policy"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// Service is safe for concurrent use.
type Service struct {
	deps     feature.Deps
	self     string
	find     func(name string) *room.Room
	failures *store.Table[*meshpb.MediaFailure]
	ctx      context.Context // canceled by Close
	cancel   context.CancelFunc
	wg       sync.WaitGroup

	mu    sync.Mutex // guards reach, and ensures that no goroutine is added to wg after ctx is canceled
	reach policy.Reachability
}

// New returns a Service. find returns a room that is open on this node, or nil.
func New(d feature.Deps, find func(name string) *room.Room) *Service {
	s := &Service{deps: d, self: d.Config.Name, find: find, failures: store.NewTable[*meshpb.MediaFailure](d.Store, failuresKind, nil)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	reportMethod.Serve(d.Cluster, s.confirm)
	d.Problems(s.problems)
	d.Events.SubscribeConnections(func(e connevent.Event) {
		switch e.Kind {
		case connevent.Unreachable:
			s.stalled(e)
		case connevent.Connected, connevent.Recovered:
			s.connected(e)
		}
	})
	return s
}

// Close implements feature.Feature.
func (s *Service) Close() error {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.wg.Wait()
	return nil
}

// spawn runs a few seconds of work for one session, so the session limits also limit the goroutines.
func (s *Service) spawn(work func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() == nil {
		s.deps.Faults.Unit(fault.Service, nil).Go(&s.wg, work)
	}
}
