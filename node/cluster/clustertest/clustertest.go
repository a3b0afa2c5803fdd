// Package clustertest provides a fake cluster for testing features. Each Node has a real cluster.Cluster on an
// in-memory network, and a replicated log that applies real commands. Use it in a synctest bubble.
package clustertest

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/mesh/view"
	"maille/node/cluster"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// Delay is the one-way latency between nodes.
const Delay = 10 * time.Millisecond

// Network is a set of nodes. It is safe for concurrent use.
type Network struct {
	// Faults recovers the panics of nodes that are added after it is set.
	Faults *fault.Monitor

	t       testing.TB
	wg      sync.WaitGroup
	detours sync.Map // transit regions, by sender and receiver

	mu       sync.Mutex // guards the fields below, and the marked fields of Node and pipe
	nodes    map[string]*Node
	cut      map[[2]string]bool
	pipes    map[[2]string]*pipe // by sender and receiver
	messages map[string]int      // by channel
	log      replicatedLog
}

// Node is one instance of a node, from start to stop. It implements cluster.Log.
type Node struct {
	Name string
	// Region is empty unless it is set before Start.
	Region  string
	Cluster *cluster.Cluster
	Faults  *fault.Monitor
	net     *Network

	replica      // guarded by Network.mu
	started bool // guarded by Network.mu
}

// pipe is one direction of a link.
type pipe struct {
	queue chan message
	done  chan struct{}
}

type message struct {
	channel string
	body    []byte
	due     time.Time
}

// pipeSize is how many messages can be in flight before Send blocks.
const pipeSize = 64

// New returns an empty Network, which stops its nodes when the test ends.
func New(t testing.TB) *Network {
	n := &Network{
		t: t, nodes: make(map[string]*Node), cut: make(map[[2]string]bool), pipes: make(map[[2]string]*pipe),
		messages: make(map[string]int), log: newReplicatedLog(),
	}
	t.Cleanup(func() {
		n.mu.Lock()
		names := slices.Collect(maps.Keys(n.nodes))
		n.mu.Unlock()
		for _, name := range names {
			n.Stop(name)
		}
		n.wg.Wait()
	})
	return n
}

// Add creates a node, or a new instance of a stopped node. The node has no links until Start is called, so that
// features can register their handlers first.
func (n *Network) Add(name string) *Node {
	node := &Node{Name: name, net: n}
	node.Faults = n.Faults
	node.Cluster = cluster.New(name, transport{node}, n.Faults, slog.New(slog.DiscardHandler))
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.nodes[name] != nil {
		n.t.Fatalf("node %s is already running", name)
	}
	n.nodes[name] = node
	node.replica = n.log.open(name)
	return node
}

// Detour makes one direction of a link pass through a region.
func (n *Network) Detour(from, to, region string) { n.detours.Store([2]string{from, to}, region) }

// Start opens the node's links.
func (node *Node) Start() { node.net.change(func() { node.started = true }) }

// Stop removes a node abruptly, as if it had crashed. Close the node's features before calling Stop to simulate a clean
// shutdown, or afterwards to simulate a crash.
func (n *Network) Stop(name string) {
	var node *Node
	n.change(func() {
		node = n.nodes[name]
		delete(n.nodes, name)
	})
	if node != nil {
		node.Cluster.Close()
	}
}

// Cut breaks the connection between two nodes, and Heal restores it.
func (n *Network) Cut(a, b string) { n.change(func() { n.cut[pair(a, b)] = true }) }

// Heal undoes Cut.
func (n *Network) Heal(a, b string) { n.change(func() { delete(n.cut, pair(a, b)) }) }

// Messages returns the total number of messages that all nodes have sent on a channel.
func (n *Network) Messages(channel string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.messages[channel]
}

func pair(a, b string) [2]string { return [2]string{min(a, b), max(a, b)} }

// connected must be called with mu held.
func (n *Network) connected(a, b string) bool {
	from, to := n.nodes[a], n.nodes[b]
	return a != b && from != nil && to != nil && from.started && to.started && !n.cut[pair(a, b)]
}

// change calls fn, then opens and closes links to match the resulting network state.
func (n *Network) change(fn func()) {
	var events []func()
	n.mu.Lock()
	fn()
	for ends, p := range n.pipes {
		if n.connected(ends[0], ends[1]) {
			continue
		}
		close(p.done)
		delete(n.pipes, ends)
		if node := n.nodes[ends[0]]; node != nil {
			events = append(events, func() { node.Cluster.LinkChanged(ends[1], false) })
		}
	}
	for a, from := range n.nodes {
		for b, to := range n.nodes {
			if n.connected(a, b) && n.pipes[[2]string{a, b}] == nil {
				p := &pipe{queue: make(chan message, pipeSize), done: make(chan struct{})}
				n.pipes[[2]string{a, b}] = p
				n.wg.Go(func() { p.run(a, to) })
				events = append(events, func() { from.Cluster.LinkChanged(b, true) })
			}
		}
	}
	n.replicate()
	n.mu.Unlock()
	for _, event := range events {
		event()
	}
}

func (p *pipe) run(from string, to *Node) {
	for {
		select {
		case <-p.done:
			return
		case m := <-p.queue:
			select {
			case <-p.done:
				return
			case <-time.After(time.Until(m.due)):
				to.Cluster.Deliver(from, m.channel, m.body)
			}
		}
	}
}

// transport implements cluster.Transport.
type transport struct{ *Node }

var errNoLink = errors.New("clustertest: no link")

func (t transport) pipe(peer string) *pipe {
	t.net.mu.Lock()
	defer t.net.mu.Unlock()
	if t.net.nodes[t.Name] != t.Node {
		return nil
	}
	return t.net.pipes[[2]string{t.Name, peer}]
}

// Members lists the nodes that this node can reach directly or through one intermediate node, like gossip's indirect
// probes.
func (t transport) Members() view.Snapshot {
	t.net.mu.Lock()
	defer t.net.mu.Unlock()
	names := slices.Sorted(maps.Keys(t.net.nodes))
	var v view.Snapshot
	for _, name := range names {
		if name == t.Name || t.net.connected(t.Name, name) ||
			slices.ContainsFunc(names, func(via string) bool { return t.net.connected(t.Name, via) && t.net.connected(via, name) }) {
			v.Nodes = append(v.Nodes, view.Node{Name: name, Region: t.net.nodes[name].Region, Link: name + ":7883", State: view.Serving, LargeStore: true})
		}
	}
	return v
}

func (t transport) Size() int {
	t.net.mu.Lock()
	defer t.net.mu.Unlock()
	return len(t.net.log.applied)
}

func (t transport) Peers() (peers []string) {
	t.net.mu.Lock()
	defer t.net.mu.Unlock()
	for name := range t.net.nodes {
		if t.net.nodes[t.Name] == t.Node && t.net.connected(t.Name, name) {
			peers = append(peers, name)
		}
	}
	slices.Sort(peers)
	return peers
}

func (t transport) Evidence(peer string) cluster.Evidence {
	return cluster.Evidence{LinkUp: t.pipe(peer) != nil}
}

func (t transport) Admit(peer string, regions []string) bool {
	region, detoured := t.net.detours.Load([2]string{t.Name, peer})
	return !detoured || len(regions) == 0 || slices.Contains(regions, region.(string))
}

func (t transport) Send(ctx context.Context, peer, channel string, msg []byte) error {
	p := t.pipe(peer)
	if p == nil {
		return errNoLink
	}
	select {
	case p.queue <- message{channel, msg, time.Now().Add(Delay)}:
	case <-p.done:
		return errNoLink
	case <-ctx.Done():
		return ctx.Err()
	}
	t.net.mu.Lock()
	defer t.net.mu.Unlock()
	t.net.messages[channel]++
	return nil
}

func (t transport) Ping(ctx context.Context, node string) error {
	_, err := t.travel(ctx, node)
	return err
}

func (t transport) Call(ctx context.Context, node string, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	to, err := t.travel(ctx, node)
	if err != nil {
		return nil, err
	}
	answer, err := to.Cluster.Dispatch(context.WithValue(ctx, callerKey{}, t.Name), proto.CloneOf(call))
	if _, lost := t.travel(ctx, node); lost != nil {
		return nil, lost
	}
	return answer, status.Convert(err).Err()
}

type callerKey struct{}

func (transport) Caller(ctx context.Context) (node string, remote bool) {
	node, remote = ctx.Value(callerKey{}).(string)
	return node, remote
}

// travel simulates network latency: it waits for Delay, then returns the target node if it is still reachable.
func (t transport) travel(ctx context.Context, node string) (*Node, error) {
	select {
	case <-ctx.Done():
		return nil, status.FromContextError(ctx.Err()).Err()
	case <-time.After(Delay):
	}
	t.net.mu.Lock()
	defer t.net.mu.Unlock()
	if t.net.nodes[t.Name] != t.Node || !t.net.connected(t.Name, node) {
		return nil, status.Error(codes.Unavailable, errNoLink.Error())
	}
	return t.net.nodes[node], nil
}
