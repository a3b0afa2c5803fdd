package cluster

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/mesh/view"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// Transport connects a Cluster to the other nodes. It reports back through Cluster.LinkChanged, Cluster.MembersChanged,
// Cluster.Deliver and Cluster.Dispatch.
type Transport interface {
	// Members returns the current gossip membership.
	Members() view.Snapshot
	// Size returns the number of nodes in the cluster, including those that are down.
	Size() int
	// Peers returns the nodes to which a link is up.
	Peers() []string
	// Evidence returns what has been observed of a peer. Cluster.Health draws the conclusion.
	Evidence(peer string) Evidence
	// Admit implements Cluster.Admit.
	Admit(peer string, regions []string) bool
	// Caller returns the node that has made the call that ctx belongs to, unless it is a local call.
	Caller(ctx context.Context) (node string, remote bool)
	// Send queues a message on an ordered channel of the link. It blocks while the channel is full.
	Send(ctx context.Context, peer, channel string, msg []byte) error
	// Ping checks that a node responds to RPCs.
	Ping(ctx context.Context, node string) error
	// Call sends a call to another node, where Cluster.Dispatch handles it.
	Call(ctx context.Context, node string, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error)
}

// Cluster is one node's view of the others. It is safe for concurrent use. Register methods, channels and listeners
// before the Transport starts.
type Cluster struct {
	self       string
	transport  Transport
	log        *slog.Logger
	faults     *fault.Monitor
	started    time.Time
	offset     time.Duration
	correction atomic.Int64    // see CorrectClock
	ctx        context.Context // canceled by Close
	cancel     context.CancelFunc
	wg         sync.WaitGroup
	recheck    chan struct{} // capacity 1; signals a change of links or members

	mu        sync.Mutex // guards the fields below
	closed    bool
	methods   map[string]Handler
	channels  map[string]*Channel
	polls     map[string]*witnessPoll // in progress, by the node that they ask about
	listeners []func(node string)
	// downSince holds the time at which each node was found to be down, or the zero time while the node is considered
	// alive. It contains only nodes that this node has had a link to, or that a peer has reported as alive.
	downSince map[string]time.Time
	clocks    map[string]time.Duration // see ClockAhead
}

// New returns the Cluster of the node named self. A panic in a handler or callback fails only that invocation.
func New(self string, t Transport, faults *fault.Monitor, log *slog.Logger) *Cluster {
	c := &Cluster{
		self: self, transport: t, faults: faults, log: log, started: time.Now(), recheck: make(chan struct{}, 1),
		methods: make(map[string]Handler), channels: make(map[string]*Channel), downSince: make(map[string]time.Time),
		polls: make(map[string]*witnessPoll), clocks: make(map[string]time.Duration),
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.Handle(hearsMethod, c.answerHears)
	fault.Critical(&c.wg, c.watchUnlinked)
	return c
}

// Admit reports whether data that must stay within the given regions may be exchanged with a node, which is not the
// case while the link passes through a node elsewhere. Call it before each transfer. An empty list allows all regions.
func (c *Cluster) Admit(node string, regions []string) bool {
	return node == c.self || c.transport.Admit(node, regions)
}

// Close drops all queued messages and waits for the Cluster's goroutines.
func (c *Cluster) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.cancel()
	c.wg.Wait()
}

// Self returns the name of this node.
func (c *Cluster) Self() string { return c.self }

// Members returns the current gossip membership, including this node.
func (c *Cluster) Members() view.Snapshot { return c.transport.Members() }

// Peers returns the other nodes to which a link is up.
func (c *Cluster) Peers() []string { return c.transport.Peers() }

// OnChange registers fn to be called when the link to a node goes up or down, or when Health.Alive changes for it. fn
// must not block.
func (c *Cluster) OnChange(fn func(node string)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listeners = append(c.listeners, fn)
}

func (c *Cluster) notify(node string) {
	c.mu.Lock()
	listeners := slices.Clone(c.listeners)
	c.mu.Unlock()
	for _, fn := range listeners {
		_ = c.faults.Unit(fault.Service, nil, "peer", node).Do(func() { fn(node) })
	}
}

// LinkChanged is called by the Transport when a link to a peer has opened or closed.
func (c *Cluster) LinkChanged(peer string, up bool) {
	c.mu.Lock()
	if up {
		c.downSince[peer] = time.Time{}
	}
	var channels []*Channel
	for _, ch := range c.channels {
		channels = append(channels, ch)
	}
	c.mu.Unlock()
	for _, ch := range channels {
		if up && ch.cfg.Up != nil {
			_ = ch.unit.Do(func() { ch.cfg.Up(peer) })
		}
	}
	c.MembersChanged()
	c.notify(peer)
}

// MembersChanged is called by the Transport when gossip's list of nodes has changed.
func (c *Cluster) MembersChanged() {
	select {
	case c.recheck <- struct{}{}:
	default:
	}
}
