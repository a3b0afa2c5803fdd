// Package trends keeps the last hour of the cluster's load and failed joins in memory, for the console's overview.
//
// Each node records the load of the whole cluster from gossip, and counts its own failed joins, so recording causes no
// traffic. A report asks the other nodes for their failed joins, and those that have run longest for the load too,
// which fills the time before this node started.
package trends

import (
	"context"
	"slices"
	"sync"
	"time"

	"maille/mesh/view"
	"maille/node/cluster"
	"maille/node/feature"
	"maille/node/quality/connevent"
	adminpb "maille/proto/admin"
	"maille/relay/fault"
)

const reportMethod = cluster.Method[*adminpb.TrendsRequest, *adminpb.Trends]("Trends")

const (
	// recordInterval is shorter than sampleInterval, so that a late tick leaves no interval without its load.
	recordInterval = sampleInterval / 2
	// peerTimeout keeps a stalled node from delaying the charts.
	peerTimeout = 2 * time.Second
	// loadSources is how many nodes are asked for the load. Gossip still lists one that has just failed.
	loadSources = 3
)

// Service records and reports the trends. They contain no personal data.
type Service struct {
	deps    feature.Deps
	history history
	ctx     context.Context // canceled by Close
	cancel  context.CancelFunc
	wg      sync.WaitGroup
}

// New registers the feature.
func New(d feature.Deps) (*Service, error) {
	s := &Service{deps: d}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	d.Events.SubscribeConnections(s.observe)
	reportMethod.Serve(d.Cluster, func(_ context.Context, _ cluster.Scope, q *adminpb.TrendsRequest) (*adminpb.Trends, error) {
		return &adminpb.Trends{Samples: s.history.report(q.WithLoad)}, nil
	})
	return s, nil
}

// Start implements feature.Starter.
func (s *Service) Start() {
	s.deps.Faults.Loop(s.ctx, &s.wg, "trends", func() {
		tick := time.NewTicker(recordInterval)
		defer tick.Stop()
		for {
			select {
			case <-s.ctx.Done():
				return
			case <-tick.C:
				s.recordLoad()
			}
		}
	})
}

// Close implements feature.Feature.
func (s *Service) Close() error {
	s.cancel()
	s.wg.Wait()
	return nil
}

func (s *Service) observe(e connevent.Event) {
	switch {
	case e.Kind == connevent.Refused:
		s.history.update(s.deps.Cluster.AgreedNow(), func(t *adminpb.TrendSample) { t.RefusedJoins++ })
	case e.JoinOutcome() == connevent.JoinFailed:
		s.history.update(s.deps.Cluster.AgreedNow(), func(t *adminpb.TrendSample) { t.UnconnectedJoins++ })
	}
}

// running returns the nodes that have not left, the one that has run longest first.
func (s *Service) running() []view.Node {
	nodes := slices.DeleteFunc(slices.Clone(s.deps.Cluster.Members().Nodes), func(n view.Node) bool { return n.State == view.Left })
	slices.SortStableFunc(nodes, func(a, b view.Node) int { return a.Started.Compare(b.Started) })
	return nodes
}

func (s *Service) recordLoad() {
	load := loadOf(s.running(), s.deps.Raft.State().NumRooms())
	s.history.update(s.deps.Cluster.AgreedNow(), func(t *adminpb.TrendSample) { t.Load = load })
}

// Report returns the trends of the cluster up to now.
func (s *Service) Report(ctx context.Context) *adminpb.Trends {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	s.recordLoad()
	now, nodes := s.deps.Cluster.AgreedNow(), s.running()
	answers, errs := make([]*adminpb.Trends, len(nodes)), make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		if n.Name != s.deps.Cluster.Self() {
			s.deps.Faults.Unit(fault.APICall, func(err error) { errs[i] = err }, "peer", n.Name).Go(&wg, func() {
				answers[i], errs[i] = reportMethod.Call(ctx, s.deps.Cluster, n.Name, cluster.Scope{}, &adminpb.TrendsRequest{WithLoad: i < loadSources})
			})
		}
	}
	wg.Wait()
	out, reports := new(adminpb.Trends), [][]*adminpb.TrendSample{s.history.report(true)}
	for i, n := range nodes {
		if errs[i] != nil {
			out.Unreachable = append(out.Unreachable, n.Name)
			continue
		}
		reports = append(reports, answers[i].GetSamples())
	}
	out.Samples = merge(now, reports...)
	slices.Sort(out.Unreachable)
	return out
}
