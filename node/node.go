package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"sync"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"google.golang.org/grpc"

	"maille/mesh"
	"maille/mesh/gossip"
	"maille/mesh/identity"
	"maille/mesh/rpc"
	"maille/mesh/view"
	"maille/node/agent"
	"maille/node/audit"
	"maille/node/auth"
	"maille/node/config"
	"maille/node/egress"
	"maille/node/guard"
	"maille/node/obs"
	"maille/node/room/sid"
	"maille/node/rtc"
	"maille/node/shared"
	"maille/node/signal"
	"maille/node/sip"
	"maille/node/traces"
	"maille/node/traces/export"
	"maille/node/turn"
	"maille/node/webhook"
	"maille/node/whip"
	"maille/placement"
	"maille/placement/consensus"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
	"maille/relay/link"
)

// CompatVersion is the server version in the join response. LiveKit's SDKs enable features by
// it, so it is the version of LiveKit's server whose protocol this node speaks.
const CompatVersion = "1.13.0"

// Options configure a Node.
type Options struct {
	Config   config.Config
	Identity *identity.Identity
	// Operator is the certificate with which this node forwards calls of its operators to other nodes; nil means
	// the one in Config.CertsDir, if there is one.
	Operator *identity.Identity
	// Net opens the sockets; nil means the network of the host.
	Net mesh.Net
	// HostIPs are the addresses of ICE candidates. If empty, they are those that
	// Config.Advertise resolves to.
	HostIPs []net.IP
	// Lookup resolves Config.Advertise if it is a name; nil means the resolver of the host.
	Lookup Lookup
	// Context limits how long New waits until Config.Advertise resolves; nil means no limit.
	Context context.Context
	// CPU returns which share of the processors this node uses, from 0 to 1; nil means what the process uses.
	CPU func() float64
	// Spans takes the traces of joins; nil means nobody. Close shuts it down.
	Spans sdktrace.SpanExporter
	// Demo answers the buttons with which the meeting page shows the mesh to a first visitor, at POST /dev/; nil means
	// that the page has none. Only development may use it.
	Demo http.Handler
	// Log may be nil; then it is slog.Default.
	Log *slog.Logger
	// LogLevel is the level of Log, for operators who change it; nil if they cannot.
	LogLevel *slog.LevelVar
}

// Node is one process of the mesh. New creates it, Run serves clients, and Close ends it.
type Node struct {
	cfg  config.Config
	opts Options
	self view.Node
	// advertised are the addresses of cfg.Advertise when the node started.
	advertised []netip.Addr
	log        *slog.Logger
	net        mesh.Net
	verifier   *auth.Verifier

	life        context.Context // ends during Close
	cancel      context.CancelFunc
	gossipReady chan struct{} // closed when the field gossip is set
	wg          sync.WaitGroup
	closed      sync.Once

	mux       *rpc.Mux
	pool      *rpc.Pool
	grpc      *grpc.Server
	raft      *consensus.Consensus
	gossip    *gossip.Gossip
	placement *placement.Service
	links     *link.Endpoint
	linkConn  net.PacketConn
	engine    *rtc.Engine
	turn      *turn.Server // nil if it is off
	rooms     *rooms
	signal    *signal.Handler
	whip      *whip.Handler
	web       *http.Server
	ops       *http.Server
	opsGRPC   *grpc.Server
	meters    *meters
	traces    *export.Tracer
	refused   guard.Counts
	revoked   revocations
	silence   silence
	shared    *shared.Store
	keys      keyring
	renewal   renewal
	webhooks  *webhook.Sender
	audit     *audit.Log // nil if there is none
	agents    *agent.Service
	record    *egress.Service
	phone     *sip.Service // nil if it takes no calls
	joins     guard.Pace
	drain     drainer
	disk      disk
	// onEvent get every event of a room that this node reports. They are set before rooms open.
	onEvent []func(*livekit.WebhookEvent)
	webAddr net.Listener
	opsAddr net.Listener
	unwatch func()

	mu    sync.Mutex      // guards known
	known map[string]bool // names in the last gossip snapshot, to detect nodes that left
}

// New opens every port of a node and joins the cluster. On error it closes what it opened.
func New(o Options) (*Node, error) {
	if o.Log == nil {
		o.Log = slog.Default()
	}
	if o.Net == nil {
		o.Net = mesh.OS
	}
	if err := o.Config.Validate(); err != nil {
		return nil, err
	}
	n := &Node{
		cfg: o.Config, opts: o, net: o.Net,
		verifier: &auth.Verifier{Keys: o.Config.APIKeys()}, known: make(map[string]bool),
		joins: guard.Pace{Rate: joinRate, Burst: joinBurst, Most: joinsHeld},
	}
	n.drain.n, n.revoked.n = n, n
	n.life, n.cancel = context.WithCancel(context.Background())
	n.gossipReady = make(chan struct{})
	n.log = slog.New(obs.Calm(traces.Log(o.Log.Handler()), func() bool { return n.life.Err() != nil })).With("node", o.Config.Name)
	n.verifier.Log = n.log
	n.self = view.Node{
		Name: o.Config.Name, Region: o.Config.Region, Version: Version(), State: view.Serving, Voter: true,
		Link: o.Config.AdvertiseAddr(o.Config.Ports.Link), Cluster: o.Config.AdvertiseAddr(o.Config.Ports.Cluster),
		Signal: o.Config.SignalURL(), Started: time.Now(),
	}
	for _, w := range o.Config.Warnings() {
		n.log.Warn("configuration", "warning", w)
	}
	if err := n.open(); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// open starts the parts of the node. Each uses those before it, so the ports for clients and
// operators come last.
func (n *Node) open() error {
	for _, step := range []func() error{
		n.openTraces, n.findAddress, n.openCluster, n.openMedia, n.openKeys, n.openTURN, n.openGossip, n.openWebhooks, n.openAudit, n.openMeters, n.openRecord, n.openPlacement,
		n.openClients, n.openPhone, n.openOps,
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) openCluster() error {
	ln, err := n.net.Listen("tcp", n.cfg.BindAddr(n.cfg.Ports.Cluster))
	if err != nil {
		return err
	}
	n.mux = rpc.Listen(ln, n.opts.Identity, n.log)
	n.pool = &rpc.Pool{Net: n.net, Identity: n.opts.Identity, Options: export.DialOptions()}
	n.raft, err = consensus.Open(consensus.Config{
		Name: n.self.Name, Dir: n.cfg.DataDir, Listener: n.mux.Raft(), Log: n.log, OnApply: n.applied,
		Dial: func(ctx context.Context, peer string) (net.Conn, error) {
			addr, err := n.clusterAddr(peer)
			if err != nil {
				return nil, err
			}
			return n.pool.DialRaft(ctx, peer, addr)
		},
	})
	if err != nil {
		return err
	}
	n.self.Incarnation = n.raft.Incarnation()
	return nil
}

// applied passes a command of Raft's log to the rooms. A restarted node applies its log before it has any.
func (n *Node) applied(cmd *meshpb.Command) {
	select {
	case <-n.gossipReady:
		n.rooms.applied(cmd)
	default:
	}
}

// clusterAddr returns the address of a peer's cluster port, which it has from gossip.
func (n *Node) clusterAddr(peer string) (string, error) {
	select {
	case <-n.gossipReady: // a restarted node has Raft peers and dials them before gossip starts
	default:
		return "", errors.New("node: gossip has not started")
	}
	m, ok := n.gossip.Snapshot().Node(peer)
	if !ok {
		return "", fmt.Errorf("node: %s is not in the cluster's view", peer)
	}
	return m.Cluster, nil
}

func (n *Node) conn(peer string) (*grpc.ClientConn, error) {
	addr, err := n.clusterAddr(peer)
	if err != nil {
		return nil, err
	}
	return n.pool.Conn(peer, addr)
}

// openMedia opens the ports for clients' media and for links.
func (n *Node) openMedia() error {
	at := func(port int) string {
		if n.cfg.Dev {
			// Listen on all addresses, because some browsers gather no ICE candidates on loopback.
			return net.JoinHostPort("", strconv.Itoa(port))
		}
		return n.cfg.BindAddr(port)
	}
	udp, err := n.net.ListenPacket("udp", at(n.cfg.Ports.MediaUDP))
	if err != nil {
		return err
	}
	tcp, err := n.net.Listen("tcp", at(n.cfg.Ports.MediaTCP))
	if err != nil {
		return errors.Join(err, udp.Close())
	}
	n.engine, err = rtc.NewEngine(rtc.Config{
		UDP: udp, TCP: tcp, HostIPs: n.mediaIPs(n.advertised), AllowLoopback: n.cfg.Dev || loopback(n.cfg.Bind), Log: n.log,
		Refused: &n.refused,
	})
	if err != nil {
		_, _ = udp.Close(), tcp.Close() // NewEngine can have closed them already
		return err
	}
	n.rooms = newRooms(&env{n}, n.log)
	n.rooms.linked = n.linked
	n.shared, err = shared.Open(shared.Config{
		Self: n.self.Name, Path: filepath.Join(n.cfg.DataDir, "shared.db"), Now: n.now, Log: n.log, Peers: n.linked,
		Send: func(peer string, msg []byte) error { return n.send(peer, shared.Channel, msg) },
	})
	if err != nil {
		return err
	}
	n.agents = n.newAgents()
	n.onEvent = append(n.onEvent, n.agents.Event)
	socket, err := n.net.ListenPacket("udp", n.cfg.BindAddr(n.cfg.Ports.Link))
	if err != nil {
		return err
	}
	n.links, err = link.Listen(link.Config{
		Self: n.self.Name, Conn: socket, TLS: n.opts.Identity, Handler: &links{n}, Log: n.log, QUICOnly: n.cfg.Links.Media == config.QUIC,
	})
	if err != nil {
		return errors.Join(err, socket.Close())
	}
	n.linkConn = socket
	return nil
}

func loopback(host string) bool {
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
}

func (n *Node) openGossip() error {
	var err error
	n.gossip, err = gossip.Start(gossip.Config{
		Self: n.self, Cluster: n.cfg.Cluster, Net: n.net, BindAddr: n.cfg.BindAddr(n.cfg.Ports.Gossip),
		Advertise: net.JoinHostPort(n.advertised[0].String(), strconv.Itoa(n.cfg.Ports.Gossip)), Seeds: n.cfg.Seeds, Keys: n.keys.gossip,
		OnChange: n.members, OtherKeys: n.keys.exchange, Log: n.log,
	})
	if err == nil {
		close(n.gossipReady)
	}
	return err
}

// openPlacement starts placement and serves the cluster port.
func (n *Node) openPlacement() error {
	var err error
	n.placement, err = placement.New(placement.Config{
		Self: n.self.Name, Log: n.raft, View: n.gossip.Snapshot, Rooms: n.rooms.report, Provisional: n.rooms.provisional,
		BootstrapExpect: n.cfg.BootstrapExpect, Logger: n.log, Regions: n.cfg.AllowedRegions,
		Forward: placement.GRPC(func(peer string) (grpc.ClientConnInterface, error) {
			return n.conn(peer)
		}),
		Peer: func(ctx context.Context) string {
			name, _ := rpc.PeerFrom(ctx)
			return name
		},
		NewSid: func() string { return sid.New(sid.Room) },
	})
	if err != nil {
		return err
	}
	n.grpc = rpc.NewServer(n.opts.Identity, mayCall, n.traces.ServerOptions()...)
	meshrpc.RegisterPlacementServer(n.grpc, n.placement.Server())
	meshrpc.RegisterSignalServer(n.grpc, &signalServer{n: n})
	meshrpc.RegisterRoomsServer(n.grpc, &roomsServer{n: n})
	meshrpc.RegisterAgentsServer(n.grpc, n.agents)
	meshrpc.RegisterKeysServer(n.grpc, &keysServer{n: n})
	n.whip = n.newWhip()
	meshrpc.RegisterSessionsServer(n.grpc, n.whip)
	meshrpc.RegisterAdminServer(n.grpc, &admin{n: n})
	n.wg.Go(func() { _ = n.grpc.Serve(n.mux.GRPC()) })
	records := &roomRecords{n: n}
	n.unwatch = n.raft.Watch(func(s *state.State) {
		records.follow(s)
		n.rooms.placed(s.Room)
		n.agents.Wake()
	})
	return nil
}

// members is called when the members of the cluster change. It opens a link to each new node,
// and removes nodes that left from links, connections and rooms.
func (n *Node) members(v view.Snapshot) {
	n.keys.changed()
	n.mu.Lock()
	defer n.mu.Unlock()
	seen := make(map[string]bool)
	for _, m := range v.Nodes {
		if m.Name == n.self.Name || m.State == view.Left {
			continue
		}
		seen[m.Name] = true
		n.links.Peer(m.Name, m.Link)
	}
	for name := range n.known {
		if seen[name] {
			continue
		}
		n.links.Forget(name)
		n.pool.Forget(name)
		for _, r := range n.rooms.all() {
			r.NodeGone(name)
		}
	}
	n.known = seen
}

// Run serves clients until ctx ends or a part of the node fails. It does not close the node.
func (n *Node) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var wg sync.WaitGroup
	defer wg.Wait()
	errs := make(chan error, 3)
	wg.Go(func() { errs <- n.placement.Run(ctx) })
	wg.Go(func() { n.reportLoad(ctx) })
	wg.Go(func() { n.followAddress(ctx) })
	wg.Go(func() { n.keys.follow(ctx) })
	wg.Go(func() { n.meters.watchLeaders(ctx) })
	n.wg.Go(func() { errs <- ignoreClosed(n.web.Serve(n.webAddr)) })
	n.wg.Go(func() { errs <- ignoreClosed(n.ops.Serve(n.opsAddr)) })
	select {
	case <-ctx.Done():
		return nil
	case err := <-errs:
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
}

func ignoreClosed(err error) error {
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

func (n *Node) now() time.Time { return time.Now() }

// Version returns the version of this build, for operators. Clients get CompatVersion.
func Version() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "devel"
}
