package cluster

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"google.golang.org/grpc"

	"maille/mesh"
	"maille/mesh/gossip"
	"maille/mesh/identity"
	"maille/mesh/rpc"
	"maille/mesh/view"
	"maille/node/config"
	"maille/node/room/sid"
	"maille/placement"
	"maille/placement/consensus"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
	"maille/relay"
	"maille/relay/fault"
	"maille/relay/link"
	"maille/relay/track"
)

// leaveTimeout limits how long Close waits for gossip to announce that this node is leaving.
const leaveTimeout = 5 * time.Second

// MeshConfig configures a Mesh.
type MeshConfig struct {
	Config   config.Config
	Identity *identity.Identity
	Net      mesh.Net
	// Version and Address are the build version and the IP address that this node advertises through gossip.
	Version string
	Address netip.Addr
	// Allow authorizes each call on the cluster port.
	Allow         rpc.Allow
	ServerOptions []grpc.ServerOption
	DialOptions   []grpc.DialOption
	Log           *slog.Logger
	Faults        *fault.Monitor
	// ClockOffset is added to Cluster.Now.
	ClockOffset time.Duration
	// RaftDisk is passed to consensus as Config.Disk.
	RaftDisk func(op string) error
	// Cadence is passed to the links.
	Cadence *relay.Cadence
}

// RoomHost is the interface through which a Mesh accesses the rooms on its node.
type RoomHost interface {
	// Reports and Provisional are passed to placement as Config.Rooms and Config.Provisional.
	Reports() []*meshpb.RoomReport
	Provisional() []*meshpb.Room
	// Applied is called with each command of the Raft log, before the state changes.
	Applied(*meshpb.Command)
	// LinkChanged is called when a link has opened or closed, and NodeGone when gossip has dropped a node.
	LinkChanged(peer string)
	NodeGone(node string)
	// Message receives the link messages for which no Channel is registered.
	Message(s *link.Session, channel string, msg []byte)
	// ServeTrack returns the track that a peer requests.
	ServeTrack(peer string, ref link.TrackRef) (*track.Track, error)
}

// GossipKeys are the keys with which a node joins gossip.
type GossipKeys struct {
	// Keyring is passed to gossip as Config.Keys. Digest and ID are advertised as view.Node.Keys and
	// view.Node.GossipKey.
	Keyring [][]byte
	Digest  uint64
	ID      uint32
	// Mismatch is passed to gossip as Config.OtherKeys.
	Mismatch func(addr string)
}

// Mesh is the production implementation of Transport and Log. It owns the cluster port, Raft, placement, gossip and the
// links.
//
// It starts in two phases, because gossip needs the keys, the keys need the store, and the store needs Raft. First,
// OpenMesh opens Raft, and the other parts of the node register their handlers. Then Start contacts the other nodes.
// Until Start is called, the Mesh has no peers.
type Mesh struct {
	// Rooms must be set before Start.
	Rooms RoomHost

	cfg           MeshConfig
	log           *slog.Logger
	self          view.Node
	cluster       *Cluster
	mux           *rpc.Mux
	pool          *rpc.Pool
	server        *grpc.Server
	raft          *consensus.Consensus
	placement     *placement.Service
	onMembers     []func()
	stalled       stalledPeers
	idle          idlePolicy
	interruptedAt sync.Map // Evidence.InterruptedAt, by peer
	lastAddrs     sync.Map // the last known address of each Raft server's cluster port, by name
	admission     admission
	ctx           context.Context // canceled by Close
	cancel        context.CancelFunc
	wg            sync.WaitGroup

	started    chan struct{} // closed once Start has set the three fields below
	linkSocket net.PacketConn
	links      *link.Endpoint
	gossip     *gossip.Gossip

	peersChanged chan struct{} // capacity 1; wakes rememberPeers

	known map[string]bool // the other nodes in gossip's last snapshot; owned by gossip's callback goroutine
}

// OpenMesh opens the cluster port and the Raft store.
func OpenMesh(cfg MeshConfig) (*Mesh, error) {
	c := cfg.Config
	ln, err := cfg.Net.Listen("tcp", c.BindAddr(c.Ports.Cluster))
	if err != nil {
		return nil, err
	}
	m := &Mesh{
		cfg: cfg, log: cfg.Log, started: make(chan struct{}), peersChanged: make(chan struct{}, 1),
		self: view.Node{
			Name: c.Name, Region: c.Region, Version: cfg.Version, State: view.Serving, Voter: true,
			Link: c.AdvertiseAddr(c.Ports.Link), Cluster: c.AdvertiseAddr(c.Ports.Cluster), Signal: c.SignalURL(), Started: time.Now(),
		},
		mux:  rpc.Listen(ln, cfg.Identity, cfg.Log),
		pool: &rpc.Pool{Net: cfg.Net, Identity: cfg.Identity, Options: cfg.DialOptions},
	}
	m.pool.Tunnel = m.dialTunnel
	m.admission.changed = make(chan struct{}, 1)
	cfg.Identity.SetAdmission(m.admit)
	m.raft, err = consensus.Open(consensus.Config{
		Name: c.Name, Dir: c.DataDir, Listener: m.mux.Raft(), Log: m.log, OnApply: m.applied, Dial: m.dialRaft,
		Disk: cfg.RaftDisk,
	})
	if err != nil {
		return nil, errors.Join(err, m.pool.Close(), m.mux.Close())
	}
	m.self.Incarnation = m.raft.Incarnation()
	if m.placement, err = m.newPlacement(); err != nil {
		return nil, errors.Join(err, m.raft.Close(), m.pool.Close(), m.mux.Close())
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.cluster = New(c.Name, m, cfg.Faults, m.log)
	m.cluster.offset = cfg.ClockOffset
	m.server = rpc.NewServer(cfg.Identity, cfg.Allow, append(recoverCalls(cfg.Faults), cfg.ServerOptions...)...)
	meshrpc.RegisterPlacementServer(m.server, m.placement.Server())
	meshrpc.RegisterRoomsServer(m.server, &callServer{mesh: m})
	return m, nil
}

func (m *Mesh) newPlacement() (*placement.Service, error) {
	return placement.New(placement.Config{
		Self: m.self.Name, Log: m.raft, View: m.Members, Logger: m.log, Now: func() time.Time { return time.Now().Add(m.cfg.ClockOffset) },
		BootstrapExpect: m.cfg.Config.BootstrapExpect, Regions: m.cfg.Config.AllowedRegions,
		Rooms:       func() []*meshpb.RoomReport { return m.Rooms.Reports() },
		Provisional: func() []*meshpb.Room { return m.Rooms.Provisional() },
		Forward:     placement.GRPC(m.placementConn),
		Peer: func(ctx context.Context) string {
			name, _ := rpc.PeerFrom(ctx)
			return name
		},
		NewSid: func() string { return sid.New(sid.Room) },
	})
}

// Start opens the link and gossip ports, and serves the cluster port.
func (m *Mesh) Start(keys GossipKeys) error {
	c := m.cfg.Config
	socket, err := m.cfg.Net.ListenPacket("udp", c.BindAddr(c.Ports.Link))
	if err != nil {
		return err
	}
	links, err := link.Listen(link.Config{
		Self: c.Name, Conn: socket, TLS: m.cfg.Identity, Handler: linkHandler{m}, Log: m.log, Faults: m.cfg.Faults,
		ListenAnyPort: func() (net.PacketConn, error) { return m.cfg.Net.ListenPacket("udp", c.BindAddr(0)) },
		Now:           m.cluster.Now, Rerouted: m.rerouted, Tunnel: m.mux.Serve, Cadence: m.cfg.Cadence, MayIdle: m.idle.mayIdle,
	})
	if err != nil {
		return errors.Join(err, socket.Close())
	}
	self := m.self
	self.Keys, self.GossipKey, self.LargeStore = keys.Digest, keys.ID, true
	remembered := RememberedPeers(c.DataDir)
	m.recallAddrs(remembered)
	g, err := gossip.Start(gossip.Config{
		Self: self, Cluster: c.Cluster, Net: m.cfg.Net, BindAddr: c.BindAddr(c.Ports.Gossip),
		Advertise: net.JoinHostPort(m.cfg.Address.String(), strconv.Itoa(c.Ports.Gossip)), Seeds: c.Seeds, Remembered: remembered,
		Keys: keys.Keyring, OtherKeys: keys.Mismatch, OnChange: m.membersChanged, Log: m.log,
	})
	if err != nil {
		m.cancel() // unblocks link handlers waiting in awaitStart
		return errors.Join(err, links.Close(), socket.Close())
	}
	m.linkSocket, m.links, m.gossip = socket, links, g
	close(m.started)
	m.cfg.Faults.Loop(m.ctx, &m.wg, "admission", m.enforceAdmission)
	if c.DataDir != "" {
		m.cfg.Faults.Loop(m.ctx, &m.wg, "peers", func() { m.rememberPeers(remembered) })
	}
	fault.Critical(&m.wg, func() { _ = m.server.Serve(m.mux.GRPC()) }) // returns when Close stops the server
	return nil
}

func (m *Mesh) isStarted() bool {
	select {
	case <-m.started:
		return true
	default:
		return false
	}
}

// awaitStart blocks a gossip or link callback until Start has finished. It returns false if Start failed.
func (m *Mesh) awaitStart() bool {
	select {
	case <-m.started:
	case <-m.ctx.Done():
	}
	return m.isStarted()
}

// Resign hands this node's Raft leadership and vote to other nodes, ahead of Close. It must not be called before Start.
func (m *Mesh) Resign() {
	m.placement.Resign(m.ctx, func(voter bool) {
		// Cannot fail: Start has validated the rest of the metadata.
		_ = m.gossip.Update(func(n *view.Node) { n.Voter, n.State = voter, view.Draining })
	})
}

// Close leaves the cluster and closes the ports.
func (m *Mesh) Close() error {
	m.cancel()
	m.cluster.Close()
	var errs []error
	if m.isStarted() {
		m.leaveGossip()
		m.server.Stop()
		errs = append(errs, m.links.Close(), m.linkSocket.Close(), m.raft.Close(), m.gossip.Close())
	} else {
		m.server.Stop()
		errs = append(errs, m.raft.Close())
	}
	errs = append(errs, m.pool.Close(), m.mux.Close())
	m.wg.Wait()
	return errors.Join(errs...)
}

// leaveGossip announces that this node is leaving. The announcement fails if no other node remains to receive it. Nodes
// that miss it detect the departure by probing.
func (m *Mesh) leaveGossip() {
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	if err := m.gossip.Leave(ctx); err != nil {
		m.log.Info("gossip did not announce that this node is leaving", "err", err)
	}
}

// Cluster returns the Cluster that runs on this Mesh. The Mesh closes it.
func (m *Mesh) Cluster() *Cluster { return m.cluster }

// Self returns this node's description as of startup.
func (m *Mesh) Self() view.Node { return m.self }

// Raft returns this node's Raft server.
func (m *Mesh) Raft() *consensus.Consensus { return m.raft }

// Placement returns the placement service. The caller is responsible for running it.
func (m *Mesh) Placement() *placement.Service { return m.placement }

// Gossip must not be called before Start.
func (m *Mesh) Gossip() *gossip.Gossip { return m.gossip }

// Links must not be called before Start.
func (m *Mesh) Links() *link.Endpoint { return m.links }

// RegisterService adds a gRPC service to the cluster port. Call it before Start.
func (m *Mesh) RegisterService(desc *grpc.ServiceDesc, impl any) {
	m.server.RegisterService(desc, impl)
}
