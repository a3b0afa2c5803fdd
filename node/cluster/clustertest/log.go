package clustertest

import (
	"context"
	"maps"
	"slices"
	"time"

	"maille/placement"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// replicatedLog stands in for Raft. The leader is the running node whose name sorts first, and it replicates to the
// nodes that it is connected to. The cluster has a quorum unless the test removes it with SetQuorum.
type replicatedLog struct {
	state    *state.State
	noQuorum bool
	commits  int
	applied  map[string]*state.State // by node; survives a restart
}

// replica holds a running node's local state of the replicated log.
type replica struct {
	watchers map[chan struct{}]bool
}

func newReplicatedLog() replicatedLog {
	return replicatedLog{state: state.New(), applied: make(map[string]*state.State)}
}

func (l *replicatedLog) open(node string) replica {
	if l.applied[node] == nil {
		l.applied[node] = state.New()
	}
	return replica{watchers: make(map[chan struct{}]bool)}
}

// SetQuorum simulates the loss or recovery of the quorum on all nodes.
func (n *Network) SetQuorum(quorum bool) { n.change(func() { n.log.noQuorum = !quorum }) }

// Commits returns how many commands were committed.
func (n *Network) Commits() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.commits
}

// Apply commits a command without a delay, for example to open a room.
func (n *Network) Apply(cmd *meshpb.Command) *meshpb.Result {
	n.mu.Lock()
	defer n.mu.Unlock()
	if res := n.log.state.CheckGuards(cmd.GetWriteEntries()); res != nil {
		return res
	}
	cmd.NowMs = time.Now().UnixMilli()
	next, res := state.Apply(n.log.state, cmd)
	n.log.commits++
	res.Index = uint64(n.log.commits)
	n.log.state = next.AtIndex(res.Index)
	n.replicate()
	return res
}

// leader must be called with mu held.
func (n *Network) leader() string {
	for _, name := range slices.Sorted(maps.Keys(n.nodes)) {
		if n.nodes[name].started && !n.log.noQuorum {
			return name
		}
	}
	return ""
}

// follows must be called with mu held.
func (n *Network) follows(node *Node) bool {
	leader := n.leader()
	return n.nodes[node.Name] == node && (leader == node.Name || n.connected(leader, node.Name))
}

// replicate must be called with mu held.
func (n *Network) replicate() {
	for name, node := range n.nodes {
		if n.log.applied[name] == n.log.state || !n.follows(node) {
			continue
		}
		n.log.applied[name] = n.log.state
		for wake := range node.watchers {
			select {
			case wake <- struct{}{}:
			default:
			}
		}
	}
}

// State implements cluster.Log.
func (node *Node) State() *state.State {
	node.net.mu.Lock()
	defer node.net.mu.Unlock()
	return node.net.log.applied[node.Name]
}

// Watch implements cluster.Log.
func (node *Node) Watch(fn func(*state.State)) (stop func()) {
	wake, quit, done := make(chan struct{}, 1), make(chan struct{}), make(chan struct{})
	node.net.mu.Lock()
	node.watchers[wake] = true
	node.net.mu.Unlock()
	go func() {
		defer close(done)
		for {
			fn(node.State())
			select {
			case <-wake:
			case <-quit:
				return
			}
		}
	}()
	return func() {
		close(quit)
		<-done
	}
}

// Submit implements cluster.Log.
func (node *Node) Submit(ctx context.Context, cmd *meshpb.Command) (*meshpb.Result, error) {
	select {
	case <-ctx.Done():
	case <-time.After(2 * Delay):
	}
	if ctx.Err() != nil || !node.Quorum() {
		return nil, &placement.Error{Kind: meshpb.Error_NO_QUORUM, Message: "no leader"}
	}
	res := node.net.Apply(cmd)
	if e := res.GetError(); e != nil {
		return res, &placement.Error{Kind: e.Kind, Message: e.Message}
	}
	return res, nil
}

// IsLeader implements cluster.Log.
func (node *Node) IsLeader() bool {
	node.net.mu.Lock()
	defer node.net.mu.Unlock()
	return node.net.nodes[node.Name] == node && node.net.leader() == node.Name
}

// Quorum implements cluster.Log.
func (node *Node) Quorum() bool {
	node.net.mu.Lock()
	defer node.net.mu.Unlock()
	return node.net.follows(node)
}
