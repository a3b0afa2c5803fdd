package gossip

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"maille/mesh"
	"maille/mesh/view"
	"maille/relay/fault"
)

// Gossip manages this node's membership in the cluster. It is safe for concurrent use.
type Gossip struct {
	cfg       Config
	log       *slog.Logger
	transport *transport
	table     *table
	rtt       *vivaldi
	loads     loadQueue
	keys      *memberlist.Keyring
	list      *memberlist.Memberlist

	ctx    context.Context // cancelled by Close
	cancel context.CancelFunc
	done   sync.WaitGroup

	metaChanged    chan struct{} // signals that this node's metadata changed
	membersChanged chan struct{} // signals that the member list changed
	metricsChanged atomic.Bool   // load or round-trip times changed since the last OnChange
	nameTaken      atomic.Pointer[NameTakenError]

	refused   atomic.Uint64
	malformed atomic.Uint64

	leaveRequests chan leaveRequest
	closed        atomic.Bool
}

// leaveRequest asks broadcastLoop to leave the cluster.
type leaveRequest struct {
	ctx  context.Context
	done chan error
}

// Start opens the sockets and tries to reach the seeds for up to three seconds. It succeeds even if no seed responds,
// because all nodes of a cluster may be starting at the same time. It fails with ErrNoKey, *mesh.PortInUseError or
// *NameTakenError.
func Start(cfg Config) (*Gossip, error) {
	if cfg.Net == nil {
		cfg.Net = mesh.OS
	}
	if cfg.Log == nil {
		cfg.Log = slog.Default()
	}
	if cfg.Resolve == nil {
		cfg.Resolve = resolveHost
	}
	if cfg.Self.Started.IsZero() {
		cfg.Self.Started = time.Now()
	}
	cfg.Self.Started = time.UnixMilli(cfg.Self.Started.UnixMilli())
	if _, err := encodeMeta(cfg.Self); err != nil {
		return nil, err
	}
	keys, err := keyring(cfg)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	g := &Gossip{
		cfg: cfg, log: cfg.Log, keys: keys,
		ctx: ctx, cancel: cancel,
		metaChanged: make(chan struct{}, 1), membersChanged: make(chan struct{}, 1),
		leaveRequests: make(chan leaveRequest),
	}
	g.rtt = newVivaldi()
	g.table = newTable(cfg.Self)
	for name, addr := range cfg.Remembered {
		g.table.setGone(name, addr, time.Now())
	}
	if err := g.startMemberlist(); err != nil {
		cancel()
		if g.transport != nil {
			g.transport.Shutdown()
		}
		return nil, err
	}
	g.wake(g.membersChanged)
	fault.Critical(&g.done, g.broadcastLoop)
	fault.Critical(&g.done, g.notifyLoop)
	rejoin := newRejoiner(g)
	fault.Critical(&g.done, rejoin.run)
	t := time.NewTimer(firstJoinTimeout)
	defer t.Stop()
	select {
	case <-rejoin.tried:
	case <-t.C:
	}
	if taken := g.nameTaken.Load(); taken != nil {
		g.Close()
		return nil, taken
	}
	return g, nil
}

func (g *Gossip) startMemberlist() error {
	var err error
	g.transport, err = listen(g.ctx, g.cfg)
	if err != nil {
		return err
	}
	c := memberlist.DefaultWANConfig()
	c.Name = g.cfg.Self.Name
	c.Label = g.cfg.Cluster
	c.Transport = g.transport
	c.ProbeInterval, c.ProbeTimeout = probeInterval, probeTimeout
	c.SuspicionMult, c.SuspicionMaxTimeoutMult = suspicionMult, suspicionMax
	c.GossipInterval, c.RetransmitMult = gossipInterval, retransmitMult
	c.PushPullInterval, c.TCPTimeout = syncInterval, streamTimeout
	c.DeadNodeReclaimTime = nameReclaimAfter
	c.DisableTcpPings = false // with UDP probes alone, packet loss would make live nodes look dead
	c.EnableCompression = false
	c.RequireNodeNames = false // the node name of a seed is unknown before the first sync
	c.UDPBufferSize = maxPacket
	c.Keyring = g.keys
	c.Logger = memberlistLogger(g.log)
	c.Delegate, c.Events, c.Conflict, c.Alive, c.Ping = g.delegates()
	g.list, err = memberlist.Create(c)
	if err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	return nil
}

// Addr returns the host:port at which other nodes can reach this node.
func (g *Gossip) Addr() string { return g.transport.advertise.String() }

// Addrs returns the gossip addresses of the other live nodes, by name.
func (g *Gossip) Addrs() map[string]string { return g.table.addrs() }

// Snapshot returns the cluster as this node sees it: the node itself, all live nodes, and nodes that left in the last
// ten minutes, with State Left. Dead nodes are omitted.
func (g *Gossip) Snapshot() view.Snapshot { return g.table.snapshot(g.rtt) }

// Update changes what this node advertises, except Name and Started. Metadata changes are broadcast immediately, and
// load changes once per second. If the metadata is invalid or too large, Update returns an error and changes nothing.
func (g *Gossip) Update(f func(*view.Node)) error {
	metaChanged, err := g.table.update(f)
	if err != nil {
		return err
	}
	if metaChanged {
		g.wake(g.metaChanged)
		g.wake(g.membersChanged)
	} else {
		g.metricsChanged.Store(true)
	}
	return nil
}

// Measured records externally measured RTTs, keyed by node name. Gossip's own probes cannot measure RTTs longer than
// probeTimeout.
func (g *Gossip) Measured(rtts map[string]time.Duration) {
	far := false
	for name, rtt := range rtts {
		if rtt < probeTimeout {
			continue
		}
		far = true
		if err := g.rtt.addSample(name, rtt, nil); err != nil {
			g.log.Debug("gossip: failed to record RTT sample", "peer", name, "err", err)
		}
	}
	if far {
		g.table.rebroadcastLoad()
		g.metricsChanged.Store(true)
	}
}

// Leave notifies the other nodes that this node is leaving permanently. It waits until the message has been sent to
// some of them, or until ctx's deadline. Call Close afterwards. Subsequent calls do nothing.
func (g *Gossip) Leave(ctx context.Context) error {
	if err := g.Update(func(n *view.Node) { n.State = view.Left }); err != nil {
		return err
	}
	req := leaveRequest{ctx, make(chan error, 1)}
	select {
	case g.leaveRequests <- req:
		return <-req.done
	case <-g.ctx.Done():
		return nil
	}
}

// leaveTimeout returns the timeout for one step of leaving.
func leaveTimeout(ctx context.Context) time.Duration {
	d, ok := ctx.Deadline()
	if !ok {
		return leaveStepTimeout
	}
	return max(min(time.Until(d), leaveStepTimeout), time.Millisecond)
}

// Close stops gossip without notifying the other nodes, which will detect this node as dead. It waits for OnChange to
// return and for the current probe to finish, which usually takes half a second.
func (g *Gossip) Close() error {
	if g.closed.Swap(true) {
		g.done.Wait()
		return nil
	}
	g.cancel()
	g.transport.Shutdown() // unblocks every goroutine that is waiting on the network
	g.done.Wait()
	err := g.list.Shutdown()
	// memberlist does not wait for its own goroutines. The last one to exit is the probe, whose interval grows with
	// memberlist's health score.
	time.Sleep(probeInterval * time.Duration(1+g.list.GetHealthScore()))
	if err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	return nil
}

func (g *Gossip) wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
