package blob

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"maille/mesh/view"
	"maille/node/feature"
	"maille/node/util/pause"
	"maille/node/util/rendezvous"
	"maille/relay/fault"
)

const (
	// closeTimeout is how long a shutdown waits for the last objects to be copied.
	closeTimeout = 3 * time.Second
	// drainInterval is how often a drain checks whether the copies are complete.
	drainInterval = 100 * time.Millisecond
)

// Service holds the spaces of one node. It is safe for concurrent use once it has started.
type Service struct {
	deps    feature.Deps
	unit    *fault.Unit
	pacer   pacer
	metrics *Metrics

	// These fields only change before Start.
	spaces  map[string]*Space // by Kind.Name
	sources []source

	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

var _ interface {
	feature.Feature
	feature.Starter
	feature.Drainer
} = (*Service)(nil)

// New returns a Service. spare may be nil.
func New(d feature.Deps, spare Spare) *Service {
	s := &Service{deps: d, unit: d.Faults.Unit(fault.Service, nil), spaces: make(map[string]*Space)}
	s.pacer = pacer{spare: spare, links: make(map[string]*link)}
	s.metrics = NewMetrics(func() int { return s.Backlog().Total() })
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.servePeers()
	d.Cluster.OnChange(func(node string) {
		for _, space := range s.spaces {
			space.onNodeChange(node)
		}
	})
	d.Problems(s.problems)
	d.Metrics(s.metrics)
	return s
}

// Start starts copying, also what an earlier process has left.
func (s *Service) Start() {
	for _, space := range s.spaces {
		s.deps.Faults.Loop(s.ctx, &s.wg, "copies of "+space.kind.Noun, space.run)
	}
}

// Drain waits until other nodes have copies of this node's objects, or have refused them.
func (s *Service) Drain(ctx context.Context, _ time.Duration) {
	for _, space := range s.spaces {
		for _, owner := range space.Owners() {
			space.Await(ctx, owner)
		}
	}
	for s.Backlog().Copying > 0 && pause.For(ctx, drainInterval) {
	}
}

// Undrain implements feature.Drainer.
func (s *Service) Undrain() {}

// Close copies what the features have stored last, unless that takes too long.
func (s *Service) Close() error {
	ctx, cancel := context.WithTimeout(s.ctx, closeTimeout)
	defer cancel()
	for _, space := range s.spaces {
		for _, owner := range space.Owners() {
			space.Await(ctx, owner)
		}
	}
	s.cancel()
	for _, space := range s.spaces {
		space.stop()
	}
	s.wg.Wait()
	return nil
}

// Within reports whether a list of regions includes one. An empty list includes all.
func Within(regions []string, region string) bool {
	return len(regions) == 0 || slices.Contains(regions, region)
}

// Recipients returns the other nodes that can take a copy now, best first. Those in this node's region come first,
// because the links between regions are the scarce ones. The order otherwise spreads the owners over the nodes.
func (s *Service) Recipients(owner string, regions []string) (names []string) {
	nodes := slices.DeleteFunc(slices.Clone(s.deps.Cluster.Members().Nodes), func(n view.Node) bool {
		return !s.mayReceive(n, regions) || !s.deps.Cluster.Health(n.Name).Responsive()
	})
	rendezvous.Sort(owner, nodes)
	slices.SortStableFunc(nodes, func(a, b view.Node) int { return cmp.Compare(s.distance(a), s.distance(b)) })
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return names
}

func (s *Service) mayReceive(n view.Node, regions []string) bool {
	c := s.deps.Cluster
	return n.Name != c.Self() && n.State == view.Serving && Within(regions, n.Region) && c.Health(n.Name).Linked() &&
		s.admits(n.Name, regions)
}

// admits reports whether the route to a node stays in the regions. A node outside them only relays.
func (s *Service) admits(node string, regions []string) bool {
	return !Within(regions, s.deps.Config.Region) || s.deps.Cluster.Admit(node, regions)
}

func (s *Service) distance(n view.Node) int {
	if n.Region == s.deps.Config.Region {
		return 0
	}
	return 1
}
