package nearest

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"maille/mesh/view"
	"maille/node/clientaddr"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/room"
	"maille/node/signal"
	"maille/node/steering/nearest/estimate"
	"maille/node/store"
	"maille/placement"
	meshpb "maille/proto/mesh"
	"maille/relay/leaky"
)

const (
	// entryLimit is the number of pairs of a network and a region at which no more are added. It is below the level at
	// which the table's quota raises an alert, because an operator has nothing to do about it.
	entryLimit = 48_000
	// A node writes nodeWriteRate entries per second, which is a small part of what Raft commits for rooms.
	nodeWriteRate  = 5
	nodeWriteBurst = 50
	// One network gets a small share of that. Its burst covers a survey, or replacing all samples of a region twice.
	networkWriteRate  = 0.2
	networkWriteBurst = 10
	// limiterSize is the number of keys that a rate limiter tracks.
	limiterSize = signal.DefaultMaxSessions
)

// An entry's ID is the network, a space and the region. An entry has about 150 bytes.
var kind = store.Kind{Name: "network RTTs", Prefix: "rtt/", MaxEntries: 64_000, MaxBytes: 16 << 20, Life: estimate.Life}

// Service is safe for concurrent use.
type Service struct {
	deps     feature.Deps
	mesh     *cluster.Mesh
	findRoom func(name string) *room.Room
	table    *store.Table[*meshpb.RegionEvidence]
	metrics  *Metrics
	sessions sync.Map    // *session by *signal.Join
	work     chan func() // from the rooms' loops to run
	ctx      context.Context
	cancel   context.CancelFunc
	wg       sync.WaitGroup

	nodeWrites, nodeMoves      leaky.Limiter
	networkWrites, clientMoves leaky.Keyed

	mu    sync.Mutex // guards joins, and makes each read and write of the table atomic on this node
	joins uint64     // those that could have been trials
}

// New returns a Service. findRoom returns a room that is open on this node, or nil.
func New(d feature.Deps, mesh *cluster.Mesh, findRoom func(name string) *room.Room) *Service {
	s := &Service{
		deps: d, mesh: mesh, findRoom: findRoom, metrics: NewMetrics(), work: make(chan func(), queueSize),
		table:         store.NewTable[*meshpb.RegionEvidence](d.Store, kind, nil),
		nodeWrites:    leaky.Limiter{Rate: nodeWriteRate, Burst: nodeWriteBurst},
		networkWrites: leaky.Keyed{Rate: networkWriteRate, Burst: networkWriteBurst, MaxKeys: limiterSize},
		nodeMoves:     leaky.Limiter{Rate: moveRate, Burst: moveRate},
		clientMoves:   leaky.Keyed{Rate: 1 / moveInterval.Seconds(), Burst: 1, MaxKeys: limiterSize},
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	d.Metrics(s.metrics)
	if s.enabled() {
		d.Events.SubscribeConnections(s.observe)
	}
	return s
}

// Start implements feature.Starter.
func (s *Service) Start() { s.deps.Faults.Loop(s.ctx, &s.wg, "region learning", s.run) }

// Close implements feature.Feature.
func (s *Service) Close() error {
	s.cancel()
	s.wg.Wait()
	return nil
}

func (s *Service) enabled() bool { return s.deps.Config.RegionLearning != config.LearnNothing }

var reasons = map[estimate.Reason]signal.Placement{
	estimate.Entry:     signal.PlacedByEntry,
	estimate.Measured:  signal.PlacedByMeasurement,
	estimate.Exploring: signal.PlacedByExploration,
}

// Choose returns the region of a client that connected to this node. It waits for neither a disk nor another node.
func (s *Service) Choose(j *signal.Join, req placement.Request, mayExplore bool) (string, signal.Placement) {
	join := estimate.Join{Entry: s.deps.Config.Region}
	network := s.networkOf(j.RemoteAddr)
	if !s.enabled() || !network.IsValid() || len(s.evidence(network)) == 0 {
		return join.Entry, signal.PlacedByEntry
	}
	v := s.mesh.Placement().View()
	if mayExplore {
		join.Open = s.openRegions(v, req)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if mayExplore {
		s.joins++
		join.Recheck = s.joins%estimate.RecheckPeriod == 0
	}
	evidence, now := s.evidence(network), s.deps.Cluster.Now()
	estimates := evidence.Read(now, v, estimate.ClientOf(network, j.Identity))
	region, why := estimates.Choose(join)
	if why == estimate.Exploring {
		if s.write(network, region, evidence.Try(region, now)) {
			s.metrics.count(explored)
		} else { // an unrecorded trial would not stop the next join from making one
			region, why = estimates.Choose(estimate.Join{Entry: join.Entry})
		}
	}
	// Gossip takes seconds to drop a failed region, and a join gives up after a few unreachable nodes.
	responsive := func(n view.Node) bool { return s.deps.Cluster.Health(n.Name).Responsive() }
	if !slices.ContainsFunc(v.InRegion(region), responsive) {
		return join.Entry, signal.PlacedByEntry
	}
	return region, reasons[why]
}

// networkOf returns the zero Prefix for an address that says nothing about a client's location.
func (s *Service) networkOf(address string) netip.Prefix {
	addr, err := netip.ParseAddr(address)
	if err != nil || !addr.IsGlobalUnicast() || s.isInfrastructure(addr.Unmap()) {
		return netip.Prefix{}
	}
	return clientaddr.Network(addr)
}

func (s *Service) isInfrastructure(addr netip.Addr) bool {
	return s.deps.Config.TrustsProxy(addr) || slices.Contains(s.deps.Addresses, addr)
}

// openRegions returns the regions that have a healthy node with capacity for a request.
func (s *Service) openRegions(v view.Snapshot, req placement.Request) (regions []string) {
	for _, row := range s.mesh.Placement().Explain(req) {
		n, _ := v.Node(row.Node)
		healthy := n.Load.Reach == view.Reachable && n.Load.Shedding == view.NoShortage && n.Load.Overload < view.RefusesRooms
		if row.Eligible() && !row.Full() && healthy && s.deps.Cluster.Health(row.Node).Responsive() {
			regions = append(regions, row.Region)
		}
	}
	return regions
}

func entryID(network netip.Prefix, region string) string { return network.String() + " " + region }

func (s *Service) evidence(network netip.Prefix) estimate.Evidence {
	evidence, prefix := make(estimate.Evidence), entryID(network, "")
	for _, row := range s.table.List(prefix) {
		evidence[strings.TrimPrefix(row.ID, prefix)] = row.Value
	}
	return evidence
}

// write stores an entry unless a limit forbids it. If two nodes write it concurrently, one sample or trial is forgotten.
func (s *Service) write(network netip.Prefix, region string, e *meshpb.RegionEvidence) bool {
	id, now := entryID(network, region), time.Now()
	_, exists := s.table.Get(id)
	switch {
	case !s.deps.Raft.Quorum(): // a backlog would delay rooms once the quorum returns
		s.metrics.count(droppedNoQuorum)
	case !s.networkWrites.Take(network.String(), now) || !s.nodeWrites.Take(now):
		s.metrics.count(droppedRate)
	case !exists && s.table.Len() >= entryLimit || s.table.Put(id, e) != nil:
		s.metrics.count(droppedFull)
	default:
		return true
	}
	return false
}
