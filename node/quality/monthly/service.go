package monthly

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"maille/node/feature"
	"maille/node/signal"
	"maille/node/store"
	adminpb "maille/proto/admin"
	sessionspb "maille/proto/sessions"
)

// kind holds a month's entries under "MONTH/RUN". The prefix is that of v1.4.0, which sums them without their labels.
var kind = store.Kind{
	Name: "usage counters", Prefix: "meet/usage/", MaxEntries: 200_000, MaxBytes: 16 << 20, Life: 1100 * 24 * time.Hour,
}

// FlushInterval is how far a report can be behind, and how much a crash loses.
const FlushInterval = time.Minute

// Service is safe for concurrent use.
type Service struct {
	// ChangesRoom reports whether a phone caller who leaves a room continues in another of the same meeting. Set it
	// before Start.
	ChangesRoom func(room string, attributes map[string]string) bool

	deps    feature.Deps
	table   *store.Table[*adminpb.UsageMonth]
	claims  *store.RoomTable[*adminpb.UsageClaim]
	metrics *Metrics
	run     string

	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu        sync.Mutex // guards the fields below
	ledger    ledger
	calls     map[*signal.Join]*sessionspb.Totals
	unsettled []claim // oldest first; the quota of claimKind limits them
}

// New registers the feature.
func New(d feature.Deps) (*Service, error) {
	s := &Service{
		deps: d, table: store.NewTable[*adminpb.UsageMonth](d.Store, kind, nil), metrics: NewMetrics(d.Config.Usage.Labels()),
		run: rand.Text(), ledger: make(ledger), calls: make(map[*signal.Join]*sessionspb.Totals),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.claims = store.NewRoomTable(d.Store, claimKind, claimQuota, &s.deps.Config, func(_ string, c *adminpb.UsageClaim) string { return c.GetRoom() })
	d.Config.OnReload(func() { s.metrics.declare(d.Config.Current().Usage.Labels()) })
	d.Metrics(s.metrics)
	d.Events.Subscribe(s.observeRoom)
	d.Events.SubscribeConnections(s.observeConnection)
	d.Events.SubscribeDepartures(s.observeDeparture)
	return s, nil
}

// Start implements feature.Starter.
func (s *Service) Start() {
	s.deps.Faults.Loop(s.ctx, &s.wg, "usage counters", func() {
		flushes, compactions := time.NewTicker(FlushInterval), time.NewTicker(compactInterval)
		defer flushes.Stop()
		defer compactions.Stop()
		for {
			select {
			case <-s.ctx.Done():
				return
			case now := <-flushes.C:
				_ = s.flush(now.Add(-settleDelay)) // maille status reports a full quota
			case now := <-compactions.C:
				s.compact(now)
			}
		}
	})
}

// Close implements feature.Feature.
func (s *Service) Close() error {
	s.cancel()
	s.wg.Wait()
	return s.flush(time.Now())
}

// flush stores the counts, including the meetings that were claimed until a time. It needs no quorum.
func (s *Service) flush(claimedUntil time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.settle(claimedUntil)
	for name, m := range s.ledger {
		if !m.changed {
			continue
		}
		if err := s.table.Put(name+"/"+s.run, m.message(name)); err != nil {
			return err
		}
		m.changed = false
	}
	return nil
}

// Report sums the counts of all nodes.
func (s *Service) Report() (*adminpb.UsageResponse, error) {
	if err := s.flush(time.Now().Add(-settleDelay)); err != nil {
		return nil, err
	}
	return report(s.table.List("")), nil
}
