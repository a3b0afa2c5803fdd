package sessions

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/mesh/view"
	"maille/node/cluster"
	pb "maille/proto/sessions"
	"maille/relay/fault"
)

// The command line and the console wait 10 s for a query, which consists of one search or scan and some lookups.
const (
	nodeTimeout = 3 * time.Second // for a call that uses an index
	scanTimeout = 7 * time.Second // for a call that may read or rewrite all files
)

// fanOut makes the calls of one query. It does not call a node again that has failed.
type fanOut struct {
	service *Service
	nodes   []string
	missing pb.Coverage
}

func (s *Service) newFanOut(sinceMS int64) *fanOut {
	f := &fanOut{service: s, nodes: []string{s.deps.Cluster.Self()}}
	for _, m := range s.deps.Cluster.Members().Nodes {
		if m.State != view.Left && m.Name != s.deps.Cluster.Self() {
			f.nodes = append(f.nodes, m.Name)
		}
	}
	for _, name := range s.expectedNodes(sinceMS) {
		if !slices.Contains(f.nodes, name) {
			f.missing.Unreachable = append(f.missing.Unreachable, name)
		}
	}
	return f
}

// callAll calls the nodes concurrently, and returns the answers by node.
func callAll[Q, A proto.Message](ctx context.Context, f *fanOut, timeout time.Duration, method cluster.Method[Q, A], request Q) map[string]A {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	d, nodes := &f.service.deps, f.nodes
	answers, errs := make([]A, len(nodes)), make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		d.Faults.Unit(fault.APICall, func(err error) { errs[i] = err }, "peer", node).Go(&wg, func() {
			answers[i], errs[i] = method.Call(ctx, d.Cluster, node, cluster.Scope{}, request)
		})
	}
	wg.Wait()
	f.nodes = nil
	out := make(map[string]A)
	for i, node := range nodes {
		if errs[i] != nil {
			d.Log.Info("a node did not answer a session history request", "peer", node, "err", errs[i])
			f.missing.Unreachable = append(f.missing.Unreachable, node)
			continue
		}
		f.nodes, out[node] = append(f.nodes, node), answers[i]
	}
	return out
}

// ask returns the concatenated answers to a query.
func (f *fanOut) ask(ctx context.Context, timeout time.Duration, q *pb.NodeQuery) *pb.NodeAnswer {
	q.Region = f.service.deps.Config.Region
	all := new(pb.NodeAnswer)
	for node, a := range callAll(ctx, f, timeout, queryMethod, q) {
		if a.Disabled {
			f.missing.Disabled = append(f.missing.Disabled, node)
		}
		if a.Incomplete {
			f.missing.Unreachable = append(f.missing.Unreachable, node)
		}
		if a.WithheldRegion != "" {
			f.missing.WithheldRegions = append(f.missing.WithheldRegions, a.WithheldRegion)
		}
		proto.Merge(all, a)
	}
	// A node that has just returned may not know an erasure yet, and one with a full disk cannot apply it.
	erased := f.service.erased()
	all.Parts = slices.DeleteFunc(all.Parts, func(p *pb.Session) bool { return !erased.Apply(p, all.Samples) })
	return all
}

func (f *fanOut) coverage() *pb.Coverage {
	c := &f.missing
	for _, names := range []*[]string{&c.Unreachable, &c.Disabled, &c.WithheldRegions} {
		slices.Sort(*names)
		*names = slices.Compact(*names)
	}
	return c
}
