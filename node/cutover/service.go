package cutover

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/agent"
	"maille/node/feature"
	"maille/node/limits/machinesize"
	"maille/node/rooms"
	"maille/node/signal"
	"maille/node/store"
	"maille/node/util/pause"
	cutoverpb "maille/proto/cutover"
)

var (
	// There is one rule. The spare entry keeps the table from being reported as full.
	ruleKind = store.Kind{Name: "cutover rules", Prefix: "cutover-rule/", MaxEntries: 2, MaxBytes: 1 << 20, Operator: true, Life: store.Forever}
	// The leader releases assignments. Their lifetime only removes those that remain when cutover.url is unset. A room that
	// outlives it is assigned again to the side on which it runs.
	assignmentKind = store.Kind{
		Name: "cutover assignments", Prefix: "cutover-room/", MaxEntries: 200_000, MaxBytes: 32 << 20, Life: 30 * 24 * time.Hour,
		Advice: "assignments are released only while LiveKit and all nodes answer; see maille cutover status",
	}
	// assignmentQuota fits the one entry of a room.
	assignmentQuota = store.Amount{Entries: 1, Bytes: 1 << 10}
)

// ruleID is the ID of the only rule.
const ruleID = "rule"

// Service divides the rooms between this cluster and LiveKit. It is safe for concurrent use.
type Service struct {
	deps        feature.Deps
	rooms       *rooms.Service
	catchUp     func(context.Context) bool
	livekit     *upstream
	rules       *store.Table[*cutoverpb.Rule]
	assignments *store.RoomTable[*cutoverpb.Assignment]
	jobs        *store.Table[*emptypb.Empty]
	metrics     *Metrics
	proxied     chan struct{} // holds a value for each request in the reverse proxy
	inventories inventoryCache
	pins        atomic.Pointer[rulesByPIN] // never nil
	pinsWanted  chan struct{}              // capacity 1

	confirmed              atomic.Pointer[confirmation] // never nil
	workers, sharedWorkers atomic.Int32
	// The findings of the last sweep, if this node is the leader.
	splitRooms  atomic.Int32
	livekitDown atomic.Bool

	ctx    context.Context // canceled by Close, which ends the proxied connections
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// New returns the Service of a node that has cutover.url, and makes the node's rooms and agents use it. catchUp is
// cluster.Mesh.CatchUp.
func New(d feature.Deps, r *rooms.Service, agents *agent.Service, catchUp func(context.Context) bool) (*Service, error) {
	livekit, err := newUpstream(d)
	if err != nil {
		return nil, err
	}
	s := &Service{
		deps: d, rooms: r, catchUp: catchUp, livekit: livekit, metrics: NewMetrics(),
		rules:       store.NewTable[*cutoverpb.Rule](d.Store, ruleKind, nil),
		jobs:        store.NewTable[*emptypb.Empty](d.Store, jobKind, nil),
		proxied:     make(chan struct{}, machinesize.Scale(signal.DefaultMaxSessions)),
		inventories: inventoryCache{lock: make(chan struct{}, 1)},
		pinsWanted:  make(chan struct{}, 1),
	}
	s.assignments = store.NewRoomTable(d.Store, assignmentKind, store.RoomQuota{Limit: assignmentQuota, Reserve: assignmentQuota},
		&s.deps.Config, func(room string, _ *cutoverpb.Assignment) string { return room })
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.confirmed.Store(new(confirmation))
	s.pins.Store(new(rulesByPIN))
	r.Claim, agents.Share = s.claim, s.shareWorker
	reportMethod.Serve(d.Cluster, s.report)
	d.Metrics(s.metrics)
	d.Problems(s.problems)
	return s, nil
}

// Start implements feature.Starter.
func (s *Service) Start() {
	s.deps.Faults.Loop(s.ctx, &s.wg, "cutover confirmation", func() {
		for pause.For(s.ctx, confirmInterval) {
			s.confirm(s.ctx)
		}
	})
	s.deps.Faults.Loop(s.ctx, &s.wg, "cutover sweep", s.sweepLoop)
	s.deps.Faults.Loop(s.ctx, &s.wg, "cutover PINs", s.refreshPINs)
}

// Close drops the proxied connections, whose clients then resume through another node.
func (s *Service) Close() error {
	s.cancel()
	s.wg.Wait()
	for range cap(s.proxied) {
		s.proxied <- struct{}{}
	}
	s.livekit.client.CloseIdleConnections()
	return nil
}

// rule never returns nil.
func (s *Service) rule() *cutoverpb.Rule {
	if rule, ok := s.rules.Get(ruleID); ok {
		return rule
	}
	return new(cutoverpb.Rule)
}
