package scale

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"maille/bench/sim"
	"maille/mesh/identity"
	"maille/mesh/rpc"
	"maille/node/api"
	"maille/node/auth"
	"maille/node/blob"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/egress"
	"maille/node/feature"
	"maille/node/files"
	"maille/node/store"
	"maille/node/webhook"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

// machine is what remains of a node between its runs.
type machine struct {
	host     *sim.Host
	config   config.Config
	identity *identity.Identity
	// restarting is true from a stop or crash until all links of the next run are up.
	restarting atomic.Bool
}

// node is one run of a node's process. It is also that process's mesh.Net.
type node struct {
	*sim.Host
	// crashed is true once the process is dead. Its goroutines then still have to end, without any visible effect.
	crashed atomic.Bool

	mesh     *cluster.Mesh
	rooms    *stubRooms
	events   feature.Events
	store    *store.Store
	table    *store.Table[*livekit.Room] // for the tests' own writes
	webhooks *webhook.Service
	egress   *egress.Service

	parts  []feature.Feature
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

func (n *node) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if n.crashed.Load() {
		return nil, net.ErrClosed
	}
	return n.Host.DialContext(ctx, network, addr)
}

// startNode builds and starts the parts of a node in the order of node/build.go. No node has data to import,
// so node/store/legacy is left out.
func (c *testCluster) startNode(m *machine) *node {
	n, cfg, log := &node{Host: m.host}, m.config, slog.New(slog.DiscardHandler)
	if os.Getenv("SCENARIO_LOG") != "" {
		log = slog.New(slog.NewTextHandler(os.Stderr, nil)).With("node", cfg.Name)
	}
	var err error
	n.mesh, err = cluster.OpenMesh(cluster.MeshConfig{
		Config: cfg, Identity: m.identity, Net: n, Version: "scale", Address: netip.MustParseAddr(cfg.Advertise), Allow: rpc.NodesOnly, Log: log,
	})
	check(c.t, err)
	n.rooms = &stubRooms{cluster: c, node: n, recorders: make(map[string]int)}
	n.mesh.Rooms = n.rooms
	n.store, err = store.Open(store.Config{
		Cluster: n.mesh.Cluster(), Raft: n.mesh, Stored: n.mesh.Raft().Stored(), Path: filepath.Join(cfg.DataDir, "journal.db"), Log: log,
	})
	check(c.t, err)
	n.table = store.NewTable[*livekit.Room](n.store, store.Kind{
		Name: "test entries", Prefix: "test/", MaxEntries: 2 * samples, MaxBytes: 1 << 20, Life: time.Hour,
	}, nil)
	d := feature.Deps{
		Config: cfg, Log: log, Net: n, Cluster: n.mesh.Cluster(), Raft: n.mesh, Store: n.store, Rooms: n.rooms, Events: &n.events,
		Keys: &auth.Verifier{Keys: cfg.APIKeys(), Log: log}, RPC: n.mesh, Conn: n.mesh.Conn, Metrics: func(...prometheus.Collector) {},
		API: func(map[string]api.Method) {}, Problems: func(func() []*adminpb.Problem) {},
	}
	n.events.Subscribe(func(e *livekit.WebhookEvent) {
		if !n.crashed.Load() {
			c.receiver.expect(e)
		}
	})
	n.webhooks, err = webhook.New(d)
	check(c.t, err)
	blobs := blob.New(d, nil)
	archive, err := files.New(d, blobs)
	check(c.t, err)
	n.egress, err = egress.New(d, blobs, archive)
	check(c.t, err)
	n.parts = []feature.Feature{n.mesh, n.store, n.rooms, n.webhooks, blobs, archive, n.egress}

	check(c.t, n.mesh.Start(cluster.GossipKeys{Keyring: cfg.GossipKeys}))
	for _, p := range n.parts {
		if s, ok := p.(feature.Starter); ok {
			s.Start()
		}
	}
	var ctx context.Context
	ctx, n.cancel = context.WithCancel(context.Background())
	n.wg.Go(func() {
		if err := n.mesh.Placement().Run(ctx); err != nil && ctx.Err() == nil {
			c.t.Errorf("placement on %s: %v", cfg.Name, err)
		}
	})
	return n
}

func (n *node) close() (err error) {
	n.cancel()
	n.wg.Wait()
	n.egress.Leave()
	for _, p := range slices.Backward(n.parts) {
		err = errors.Join(err, p.Close())
	}
	return err
}
