package blob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"time"

	"maille/node/cluster"
	meshpb "maille/proto/mesh"
)

// surveyTimeout is how long a node may take to list its objects. It allows for a ping and a call across the world.
const surveyTimeout = 1500 * time.Millisecond

// ErrUnavailable means that the nodes with an object have not delivered it. A retry can succeed.
var ErrUnavailable = errors.New("no node with a copy is available")

// Listing is what the nodes have said about an owner's objects. It must not be modified.
type Listing struct {
	// Objects has the longest version of each object, by name.
	Objects []Object
	// Holders have at least one of them, and Silent may have some but have not answered. Both are sorted.
	Holders, Silent []string
	// Answered has the nodes that have listed their objects, even if they have none. It includes this node.
	Answered []string

	space   *Space
	owner   string
	regions []string
	copies  map[string][]held // by name; the longest first, and of those this node's and then the nearest
}

type held struct {
	node string
	size int64
}

// NodesIn returns the other nodes in some regions. Raft still lists a partitioned node that gossip has dropped.
func (s *Service) NodesIn(regions []string) []string {
	known := make(map[string]string)
	st := s.deps.Raft.State()
	if !s.deps.Store.Replayed() { // until a restarted node has a quorum, only its disk says that it is not alone
		st = s.deps.Store.Snapshot()
	}
	for n := range st.Nodes() {
		if n.State != meshpb.NodeState_NODE_STATE_LEFT {
			known[n.Name] = n.Region
		}
	}
	for _, n := range s.deps.Cluster.Members().Nodes {
		known[n.Name] = n.Region
	}
	maps.DeleteFunc(known, func(node, region string) bool { return node == s.deps.Cluster.Self() || !Within(regions, region) })
	return slices.Sorted(maps.Keys(known))
}

// Survey asks this node and those in the regions for an owner's objects whose names start with prefix. It fails only if
// this node's disk does.
func (s *Space) Survey(ctx context.Context, owner, prefix string, regions []string) (*Listing, error) {
	l := &Listing{space: s, owner: owner, regions: regions, copies: make(map[string][]held)}
	c, nodes := s.service.deps.Cluster, s.service.NodesIn(regions)
	own, err := s.List(owner, prefix)
	if err != nil {
		return nil, err
	}
	l.add(c.Self(), own)
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	var mu sync.Mutex // guards l
	l.Silent = slices.Clone(nodes)
	s.service.unit.Each(len(nodes), len(nodes), func(i int) {
		if !c.Health(nodes[i]).Responsive() {
			return
		}
		objects, err := s.remote(nodes[i], owner, regions).list(ctx, prefix)
		mu.Lock()
		defer mu.Unlock()
		if err == nil || errors.Is(err, cluster.ErrAbsent) {
			l.Silent = slices.DeleteFunc(l.Silent, func(node string) bool { return node == nodes[i] })
		}
		if err == nil {
			l.add(nodes[i], objects)
		}
	})
	slices.Sort(l.Holders)
	for _, name := range slices.Sorted(maps.Keys(l.copies)) {
		slices.SortStableFunc(l.copies[name], func(a, b held) int { return cmp.Compare(b.size, a.size) })
		l.Objects = append(l.Objects, Object{name, l.copies[name][0].size})
	}
	return l, nil
}

func (l *Listing) add(node string, objects []Object) {
	l.Answered = append(l.Answered, node)
	if len(objects) > 0 {
		l.Holders = append(l.Holders, node)
	}
	for _, o := range objects {
		l.copies[o.Name] = append(l.copies[o.Name], held{node, o.Size})
	}
}

// HoldersOf returns the nodes that have any version of an object.
func (l *Listing) HoldersOf(name string) (nodes []string) {
	for _, h := range l.copies[name] {
		nodes = append(nodes, h.node)
	}
	return nodes
}

// Read returns the longest version of an object that it can get, and the node that has delivered it. It returns
// fs.ErrNotExist if no node has the object any more, and otherwise ErrUnavailable.
func (l *Listing) Read(ctx context.Context, name string) (data []byte, from string, err error) {
	c, failure := l.space.service.deps.Cluster, fs.ErrNotExist
	for _, h := range l.copies[name] {
		switch {
		case h.node == c.Self():
			data, err = l.space.Read(l.owner, name)
		case c.Health(h.node).Linked():
			data, err = l.space.remote(h.node, l.owner, l.regions).read(ctx, name)
		default:
			err = fmt.Errorf("node %s is down", h.node)
		}
		if err == nil {
			return data, h.node, nil
		}
		if !errors.Is(err, fs.ErrNotExist) {
			failure = fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
	}
	return nil, "", failure
}
