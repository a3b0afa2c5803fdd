package placement

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"maille/bench/sim"
	"maille/mesh/view"
	"maille/placement/consensus"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

const (
	raftPort = ":7884"
	grpcPort = ":7885"
	// gossipLag is how long gossip takes to detect a node failure.
	gossipLag = 3 * time.Second
)

// mesh is a cluster of placement nodes on a virtual network with a 20 ms RTT. Raft and gRPC are real; the view method
// simulates gossip.
type mesh struct {
	t   *testing.T
	net *sim.Network
	dir string

	mu    sync.Mutex
	nodes map[string]*node     // guarded by mu; all nodes ever started, by name
	gone  map[string]time.Time // guarded by mu; when each node died or dropped out of gossip
	rtt   map[[2]string]time.Duration
	// unseen holds pairs of nodes in which the first cannot see the second in gossip. Guarded by mu.
	unseen map[[2]string]bool

	started atomic.Int32 // number of nodes that bootstrapped a cluster
	// disk, if set, is called before each disk write on any node.
	disk func(node string)
	// unverified holds nodes that appear in gossip but do not respond to RPCs. Guarded by mu.
	unverified []view.Node
}

type node struct {
	name string
	host *sim.Host
	raft *consensus.Consensus
	svc  *Service
	stop func()

	mu    sync.Mutex
	self  view.Node                     // guarded by mu
	rooms map[string]*meshpb.RoomReport // guarded by mu
}

func newMesh(t *testing.T, dir string, names ...string) *mesh {
	m := &mesh{t: t, net: sim.New(1), dir: dir, nodes: map[string]*node{}, gone: map[string]time.Time{}}
	m.net.Default(sim.Path{Delay: 10 * time.Millisecond})
	for i, name := range names {
		m.start(name, m.net.Host(name, name[:1], fmt.Sprintf("10.0.0.%d", i+1)), 3)
	}
	return m
}

// view returns the simulated gossip view of the node named self.
func (m *mesh) view(self string) view.Snapshot {
	m.mu.Lock()
	defer m.mu.Unlock()
	v := view.Snapshot{Self: self, At: time.Now(), RTT: m.rtt}
	for _, name := range slices.Sorted(maps.Keys(m.nodes)) {
		if at, ok := m.gone[name]; ok && time.Since(at) >= gossipLag || m.unseen[[2]string{self, name}] {
			continue
		}
		n := m.nodes[name]
		n.mu.Lock()
		v.Nodes = append(v.Nodes, n.self)
		n.mu.Unlock()
	}
	v.Nodes = append(v.Nodes, m.unverified...)
	slices.SortFunc(v.Nodes, func(a, b view.Node) int { return cmp.Compare(a.Name, b.Name) })
	return v
}

func (m *mesh) start(name string, host *sim.Host, expect int) *node {
	m.t.Helper()
	listen := func(port string) net.Listener {
		ln, err := host.Listen("tcp", host.IP().String()+port)
		if err != nil {
			m.t.Fatal(err)
		}
		return ln
	}
	dial := func(port string) func(context.Context, string) (net.Conn, error) {
		return func(ctx context.Context, node string) (net.Conn, error) {
			to := m.node(node)
			if to == nil {
				return nil, fmt.Errorf("node %s never started", node)
			}
			return host.DialContext(ctx, "tcp", to.host.IP().String()+port)
		}
	}
	n := &node{name: name, host: host, rooms: map[string]*meshpb.RoomReport{}}
	var log *slog.Logger
	if os.Getenv("PLACEMENT_LOG") != "" {
		log = slog.New(slog.NewTextHandler(os.Stderr, nil)).With("on", name)
	}
	var err error
	n.raft, err = consensus.Open(consensus.Config{
		Name: name, Dir: m.storeDir(name), Listener: listen(raftPort), Dial: dial(raftPort), Log: log,
		Disk: func(string) error {
			if m.disk != nil {
				m.disk(name)
			}
			return nil
		},
	})
	if err != nil {
		m.t.Fatal(err)
	}
	n.self = view.Node{Name: name, Region: name[:1], Incarnation: n.raft.Incarnation(), Voter: true, Started: time.Now()}
	conns := &pool{conns: map[string]*grpc.ClientConn{}, dial: dial(grpcPort)}
	n.svc, err = New(Config{
		Self: name, Log: starterLog{n.raft, &m.started}, View: func() view.Snapshot { return m.view(name) }, Forward: GRPC(conns.get),
		Rooms: n.report, BootstrapExpect: expect, Logger: log,
	})
	if err != nil {
		m.t.Fatal(err)
	}
	server := grpc.NewServer()
	meshrpc.RegisterPlacementServer(server, n.svc.Server())
	m.mu.Lock()
	m.nodes[name] = n
	delete(m.gone, name)
	m.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	var tasks sync.WaitGroup
	ln := listen(grpcPort)
	tasks.Go(func() { server.Serve(ln) })
	tasks.Go(func() { n.svc.Run(ctx) })
	n.stop = func() {
		cancel()
		server.Stop()
		conns.close()
		tasks.Wait()
		if err := n.raft.Close(); err != nil {
			m.t.Error(err)
		}
	}
	return n
}

// starterLog counts the nodes that bootstrap a cluster.
type starterLog struct {
	*consensus.Consensus
	started *atomic.Int32
}

func (l starterLog) Bootstrap(servers []consensus.Server) error {
	l.started.Add(1)
	return l.Consensus.Bootstrap(servers)
}

func (m *mesh) storeDir(name string) string {
	if m.dir == "" {
		return ""
	}
	return m.dir + "/" + name
}

func (m *mesh) node(name string) *node {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.nodes[name]
}

// kill stops a node without notifying the others. Gossip detects the failure after gossipLag.
func (m *mesh) kill(name string) {
	m.net.Kill(name)
	m.mu.Lock()
	n := m.nodes[name]
	m.gone[name] = time.Now()
	m.mu.Unlock()
	n.stop()
}

func (m *mesh) up() []*node {
	m.mu.Lock()
	defer m.mu.Unlock()
	var out []*node
	for _, name := range slices.Sorted(maps.Keys(m.nodes)) {
		if _, gone := m.gone[name]; !gone {
			out = append(out, m.nodes[name])
		}
	}
	return out
}

func (m *mesh) close() {
	for _, n := range m.up() {
		n.stop()
	}
	m.net.Close()
}

func (m *mesh) wait(what string, timeout time.Duration, cond func() bool) {
	m.t.Helper()
	for start := time.Now(); !cond(); time.Sleep(20 * time.Millisecond) {
		if time.Since(start) > timeout {
			m.t.Fatalf("no %s within %v", what, timeout)
		}
	}
}

// leader waits until all nodes agree on a leader whose configuration has the given number of servers and voters.
func (m *mesh) leader(servers, voters int) *node {
	m.t.Helper()
	var l *node
	m.wait(fmt.Sprintf("leader of %d servers, %d voting", servers, voters), 2*time.Minute, func() bool {
		for _, n := range m.up() {
			if n.raft.IsLeader() {
				l = n
			}
		}
		if l == nil {
			return false
		}
		got, voting := l.raft.Servers(), 0
		for _, s := range got {
			if s.Voter {
				voting++
			}
		}
		for _, n := range m.up() {
			if n.raft.Leader() != l.name {
				return false
			}
		}
		return len(got) == servers && voting == voters
	})
	return l
}

func (m *mesh) join(from *node, room, region string) Assignment {
	m.t.Helper()
	a, err := from.svc.Join(m.t.Context(), Request{Room: room, Region: region})
	if err != nil {
		m.t.Fatalf("join %s from %s: %v", room, from.name, err)
	}
	return a
}

// joinWithRetry retries a join until there is a leader.
func (m *mesh) joinWithRetry(from *node, room, region string) (a Assignment) {
	m.t.Helper()
	m.wait(room, time.Minute, func() bool {
		var err error
		a, err = from.svc.Join(m.t.Context(), Request{Room: room, Region: region})
		return err == nil
	})
	return a
}

func (n *node) report() []*meshpb.RoomReport {
	n.mu.Lock()
	defer n.mu.Unlock()
	var out []*meshpb.RoomReport
	for _, r := range n.rooms {
		out = append(out, r)
	}
	return out
}

// setParticipants sets the number of participants in the room on node n.
func (n *node) setParticipants(a Assignment, count uint32) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.rooms[a.Room] = &meshpb.RoomReport{Room: a.Room, Epoch: a.Epoch, Participants: count, Visited: true}
}

// pool caches gRPC client connections over the virtual network.
type pool struct {
	mu    sync.Mutex
	conns map[string]*grpc.ClientConn // guarded by mu; nil after close
	dial  func(context.Context, string) (net.Conn, error)
}

func (p *pool) get(node string) (grpc.ClientConnInterface, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conns == nil {
		return nil, net.ErrClosed
	}
	if c, ok := p.conns[node]; ok {
		return c, nil
	}
	c, err := grpc.NewClient("passthrough:///"+node, grpc.WithContextDialer(p.dial), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err == nil {
		p.conns[node] = c
	}
	return c, err
}

func (p *pool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		c.Close()
	}
	p.conns = nil
}
