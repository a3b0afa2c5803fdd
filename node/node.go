package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"maille/mesh"
	"maille/mesh/identity"
	"maille/node/admin"
	"maille/node/api"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/join"
	"maille/node/rooms"
	"maille/node/scalein"
	"maille/node/telemetry"
	"maille/node/util/version"
	"maille/relay/fault"
)

// CompatVersion is the server version in the join response. LiveKit's SDKs enable features based on it, so it is the
// version of the LiveKit server whose protocol this node speaks.
const CompatVersion = "1.13.7"

// Options configure a Node.
type Options struct {
	Config   config.Config
	Identity *identity.Identity
	// LoadConfig reads the configuration again for Node.Reload. If it is nil, the node cannot be reloaded.
	LoadConfig func(context.Context) (config.Config, error)
	// Operator is the certificate that this node uses to forward operator commands to other nodes. If it is nil, the
	// operator certificate in Config.CertsDir is used, if there is one.
	Operator *identity.Identity
	// Net opens the sockets. nil means the host's network.
	Net mesh.Net
	// HostIPs are the addresses used in ICE candidates. The default is the addresses that Config.Advertise resolves to.
	HostIPs []net.IP
	// Lookup resolves Config.Advertise if it is a name. nil means the host's resolver.
	Lookup Lookup
	// Context limits how long New waits for Config.Advertise to resolve. nil means no limit.
	Context context.Context
	// CPU returns this node's CPU usage, from 0 to 1. If it is nil, the CPU and memory usage of the process and its
	// children is measured.
	CPU func() float64
	// PacketWait simulates CPU starvation in tests. It replaces the measured time that packets wait for the CPU, which
	// decides whether the node sheds video.
	PacketWait func() time.Duration
	// SkipComposition lets tests record rooms in virtual time, in which ffmpeg cannot run. The file then has the tracks as
	// they were published.
	SkipComposition bool
	// Shards is the number of groups into which clients are divided for forwarding. The default is one per core.
	Shards int
	// ClockOffset simulates clock skew in tests. It shifts the time of sessions, tokens, placement, webhooks and the
	// versions of stored entries.
	ClockOffset time.Duration
	// RaftDisk simulates a faulty disk in tests. It is called before each of Raft's writes, and can delay or fail it.
	RaftDisk func(op string) error
	// SetMemoryLimit receives the soft memory limit for the Go runtime whenever it changes. Set it, using
	// debug.SetMemoryLimit, only if the node has the process to itself.
	SetMemoryLimit func(bytes int64)
	// Spans receives the traces of joins, and is shut down by Close. nil disables tracing.
	Spans sdktrace.SpanExporter
	// Demo handles POST /dev/, the requests sent by the cluster demo buttons on the meeting page. If it is nil, the
	// buttons are hidden. Use it only in development.
	Demo http.Handler
	// Log defaults to slog.Default.
	Log *slog.Logger
	// LogLevel is the level of Log. If it is nil, operators cannot change the level.
	LogLevel *slog.LevelVar
}

// Node is one server of a cluster. New creates it, Run serves clients, and Close shuts it down.
type Node struct {
	parts  parts
	closed sync.Once

	mesh      *cluster.Mesh
	rooms     *rooms.Service
	joins     *join.Service
	telemetry *telemetry.Service
	drain     *admin.Drain
	scaleIn   *scalein.Service
	admin     *admin.Service
	api       *api.Handler
	reloads   *reloader
	clients   *httpPort
	operators *httpPort
	scrapers  *httpPort
	redirects *httpPort
}

// New opens all ports of a node and joins the cluster. On error it closes what it has opened.
func New(o Options) (*Node, error) {
	if o.Log == nil {
		o.Log = slog.Default()
	}
	if o.Net == nil {
		o.Net = mesh.OS
	}
	if o.Context == nil {
		o.Context = context.Background()
	}
	if err := o.Config.Validate(); err != nil {
		return nil, err
	}
	b := newBuilder(o)
	n, err := b.build()
	if err != nil {
		return nil, errors.Join(err, b.parts.close())
	}
	n.parts.start()
	return n, nil
}

// Run serves clients until ctx is done or a part of the node fails. It does not close the node, and the HTTP ports keep
// serving until Close is called.
func (n *Node) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := make(chan error, 6) // one slot per sender, so that none blocks
	fault.Critical(&wg, func() { errs <- n.mesh.Placement().Run(ctx) })
	n.clients.serve(errs)
	n.operators.serve(errs)
	n.scrapers.serve(errs)
	n.redirects.serve(errs)
	select {
	case <-ctx.Done():
		return nil
	case err := <-errs:
		if ctx.Err() != nil {
			return nil
		}
		n.scaleIn.SetFailed()
		return err
	}
}

// Close tells clients to reconnect to other nodes, leaves the cluster, and closes all ports. It returns once all of the
// node's goroutines have exited.
func (n *Node) Close() (err error) {
	n.closed.Do(func() {
		n.mesh.Resign() // first, because a leader needs its features to act on the rooms that it opens
		err = n.parts.close()
	})
	return err
}

// Reload calls Options.LoadConfig, and applies the settings that can change while the node runs. On error, it changes
// nothing.
func (n *Node) Reload(ctx context.Context) (config.Changes, error) { return n.reloads.Reload(ctx) }

// API returns the handler of the server API.
func (n *Node) API() *api.Handler { return n.api }

// Version returns the build version that is shown to operators. Clients receive CompatVersion instead.
func Version() string { return version.Current().Version }
