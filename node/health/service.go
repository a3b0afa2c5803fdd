// Package health judges this node by what it and its peers observe on their links. Placement, readiness, the status and
// the metrics all read its one view.
//
// Most faults of a link never reach it, because package detour routes around them. What remains are groups of running
// nodes with no route between them, here called sides (graph.go). Each meeting then gathers on one side (gather.go).
// That is the largest side that serves it, and joins follow. A node whose side is smaller than another is cut off: it
// is not ready, and gets no new rooms. If all sides are equal, none is.
//
// The package also compares the nodes' clocks (clock.go).
package health

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/mesh/rpc"
	"maille/node/cluster"
	"maille/node/feature"
	"maille/node/room"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

const (
	checkInterval = time.Second
	// maxPolls limits the peers that are asked per check. One answer is enough for each side of a network partition.
	maxPolls = 8
)

const linksMethod cluster.Method[*meshpb.LinksRequest, *meshpb.LinksAnswer] = "ListLinks"

// reports holds the answers of peers, and of this node, by name.
type reports map[string]*meshpb.LinksAnswer

// Service is safe for concurrent use.
type Service struct {
	deps   feature.Deps
	mesh   *cluster.Mesh
	rooms  func() []*room.Room
	offset atomic.Int64 // the result of clockOffset
	// reports is nil unless some peers answer over TCP, but have no direct link to this node.
	reports atomic.Pointer[reports]
	ctx     context.Context // canceled by Close
	cancel  context.CancelFunc
	wg      sync.WaitGroup

	// The fields below are accessed only by run.
	answered reports   // in the previous check
	splitAt  time.Time // when reports was last nil
	cutOff   bool
	turn     int
}

// New returns a Service. rooms lists the rooms that are open on this node.
func New(d feature.Deps, mesh *cluster.Mesh, rooms func() []*room.Room) *Service {
	s := &Service{deps: d, mesh: mesh, rooms: rooms}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	linksMethod.Serve(d.Cluster, s.answer)
	d.Problems(s.problems)
	d.Metrics(NewMetrics(s.stats))
	return s
}

// Start implements feature.Starter.
func (s *Service) Start() { s.deps.Faults.Loop(s.ctx, &s.wg, "health", s.run) }

// Close implements feature.Feature.
func (s *Service) Close() error {
	s.cancel()
	s.wg.Wait()
	return nil
}

// CutOff reports whether this node can exchange media with fewer nodes than some others can among themselves.
func (s *Service) CutOff() bool {
	g := s.graph()
	return g != nil && slices.Contains(g.cutOff(s.mesh.Members().Nodes), s.deps.Config.Name)
}

// Apart returns the nodes on which a new participant would not hear the others of a room. record is nil for a new room.
func (s *Service) Apart(record *meshpb.Room) []string {
	g := s.graph()
	if g == nil {
		return nil
	}
	return g.apart(s.mesh.Members().Nodes, s.occupants(record), record.GetSettings().GetAllowedRegions())
}

// graph returns nil while every running peer has a direct link.
func (s *Service) graph() graph {
	all := s.reports.Load()
	if all == nil {
		return nil
	}
	g := make(graph)
	for node, report := range *all {
		g[node] = make(map[string]string)
		maps.Copy(g[node], report.Peers)
	}
	g[s.deps.Config.Name] = s.ownLinks()
	return g
}

// occupants returns the nodes of a room, without those that are known to have none of its participants. Placement keeps
// such a node listed for a while.
func (s *Service) occupants(record *meshpb.Room) []string {
	nodes, all := state.ServingNodes(record), s.reports.Load()
	occupied := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool {
		return all != nil && (*all)[node] != nil && !slices.Contains((*all)[node].Occupied, record.Epoch)
	})
	if len(occupied) == 0 { // its first participant is still joining
		return nodes
	}
	return occupied
}

// answer reports this node's links to a peer, unless gossip still takes that peer for dead, as just after a partition.
// This node then neither dials it nor answers its pings, so the missing link does not show that there is no route.
func (s *Service) answer(ctx context.Context, _ cluster.Scope, _ *meshpb.LinksRequest) (*meshpb.LinksAnswer, error) {
	peer, ok := rpc.PeerFrom(ctx)
	if ok && !slices.Contains(s.mesh.OtherNodes(), peer) {
		return nil, cluster.ErrAbsent
	}
	return s.ownReport(), nil
}

func (s *Service) ownReport() *meshpb.LinksAnswer {
	out := &meshpb.LinksAnswer{Peers: s.ownLinks()}
	for _, r := range s.rooms() {
		if r.Sessions.Staying() {
			out.Occupied = append(out.Occupied, r.Epoch())
		}
	}
	return out
}

// ownLinks returns this node's entry in a graph. It includes the peers that answer pings, because a link will follow.
func (s *Service) ownLinks() map[string]string {
	out, members := make(map[string]string), s.mesh.Members()
	for _, peer := range s.mesh.OtherNodes() {
		if s.mesh.Cluster().Health(peer).Linked() || s.mesh.Links().Answered(peer, 2*checkInterval) {
			transit, _ := members.Node(s.mesh.Links().Route(peer).Via)
			out[peer] = transit.Region
		}
	}
	return out
}

func (s *Service) run() {
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-tick.C:
		}
		s.compareClocks()
		s.update(s.poll())
		s.gather()
	}
}

// poll asks the peers without a direct link for their links. Gossip cannot carry these, because it also uses UDP.
func (s *Service) poll() reports {
	peers := slices.DeleteFunc(s.mesh.OtherNodes(), func(peer string) bool {
		return s.mesh.Cluster().Health(peer).Linked() && s.mesh.Links().Route(peer).Via == "" || !s.mesh.Verified(peer)
	})
	if len(peers) == 0 {
		return nil
	}
	// Those that have answered are asked again, and the others take turns.
	s.turn += maxPolls
	peers = slices.Concat(peers[s.turn%len(peers):], peers[:s.turn%len(peers)])
	slices.SortStableFunc(peers, func(a, b string) int { return s.rank(a) - s.rank(b) })
	peers = peers[:min(len(peers), maxPolls)]

	ctx, cancel := context.WithTimeout(s.ctx, checkInterval)
	defer cancel()
	answers := make([]*meshpb.LinksAnswer, len(peers))
	var wg sync.WaitGroup
	for i, peer := range peers {
		fault.Critical(&wg, func() {
			answers[i], _ = linksMethod.Call(ctx, s.deps.Cluster, peer, cluster.Scope{}, new(meshpb.LinksRequest))
		})
	}
	wg.Wait()
	out := make(reports)
	for i, answer := range answers {
		if answer != nil {
			out[peers[i]] = answer
		}
	}
	return out
}

func (s *Service) rank(peer string) int {
	if s.answered[peer] != nil {
		return 0
	}
	return 1
}

// update publishes the reports that agree with those of the previous check, so that a link that is just being opened
// changes nothing.
func (s *Service) update(answers reports) {
	steady := maps.Clone(answers)
	maps.DeleteFunc(steady, func(peer string, answer *meshpb.LinksAnswer) bool {
		return s.answered[peer] == nil || !maps.Equal(answer.Peers, s.answered[peer].Peers)
	})
	s.answered = answers
	if len(steady) == 0 {
		s.reports.Store(nil)
		s.splitAt = time.Now()
	} else {
		steady[s.deps.Config.Name] = s.ownReport()
		s.reports.Store(&steady)
	}
	switch cutOff := s.CutOff(); {
	case cutOff == s.cutOff:
	case cutOff:
		s.cutOff = true
		s.deps.Log.Warn("this node is cut off from the others; its meetings move to them", "next", s.advice())
	default:
		s.cutOff = false
		s.deps.Log.Info("this node is no longer cut off")
	}
}
