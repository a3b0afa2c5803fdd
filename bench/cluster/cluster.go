package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"maille/bench/sim"
	"maille/mesh/identity"
	"maille/mesh/view"
	"maille/node"
	"maille/node/auth"
	"maille/node/config"
	adminpb "maille/proto/admin"
)

// Key pair for access tokens of the simulated cluster.
const (
	apiKey    = "APIscenario"
	apiSecret = "a-secret-for-scenarios-of-32-bytes-or-more"
	gossipKey = "0123456789abcdef0123456789abcdef"
)

// Cluster is a set of nodes on a simulated network. Use it only in a synctest bubble.
type Cluster struct {
	t     testing.TB
	Net   *sim.Network
	Nodes map[string]*Member
	// Single makes clients join with a single peer connection.
	Single bool

	ca     *identity.CA
	change func(*node.Options)
	hosts  atomic.Int32 // of clients
	closed sync.Once

	mu      sync.Mutex // guards clients
	clients []*Client
}

// Member is one node of the cluster.
type Member struct {
	Name, Region string
	Host         *sim.Host
	Node         *node.Node
	CertsDir     string // the one of its configuration, which is empty
	// CPU is the share of its processors that the node seems to use, in percent: virtual time passes at
	// another speed than theirs.
	CPU    atomic.Int32
	killed atomic.Bool
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// Start starts a node for every name ("paris", or "paris/2" for a second node in a region), with
// the given one-way delay between regions. It waits until there are a leader and all links. The nodes
// and all clients end with the test.
func Start(t testing.TB, seed uint64, delay time.Duration, names ...string) *Cluster {
	t.Helper()
	return start(t, seed, delay, func(*node.Options) {}, names...)
}

// StartWith is Start of nodes whose configuration change has changed.
func StartWith(t testing.TB, seed uint64, delay time.Duration, change func(*config.Config), names ...string) *Cluster {
	t.Helper()
	return start(t, seed, delay, func(o *node.Options) { change(&o.Config) }, names...)
}

func start(t testing.TB, seed uint64, delay time.Duration, change func(*node.Options), names ...string) *Cluster {
	t.Helper()
	c := &Cluster{t: t, Net: sim.New(seed), Nodes: make(map[string]*Member), change: change}
	t.TempDir() // is removed after Close
	t.Cleanup(c.Close)
	ca, err := identity.NewCA("scenario", 0)
	check(c.t, err)
	c.ca = ca
	var seeds []string
	for i, name := range names {
		region, _, _ := strings.Cut(name, "/")
		m := &Member{Name: strings.ReplaceAll(name, "/", "-"), Region: region}
		ip := fmt.Sprintf("10.0.%d.1", i+1)
		m.Host = c.Net.Host("node-"+m.Name, region, ip)
		seeds = append(seeds, ip+":7946")
		c.Nodes[m.Name] = m
	}
	regions := make(map[string]bool)
	for _, m := range c.Nodes {
		for r := range regions {
			if r != m.Region {
				c.Net.Path(r, m.Region, sim.Path{Delay: delay})
			}
		}
		regions[m.Region] = true
	}
	for _, m := range c.Nodes {
		c.open(m, ca, seeds, len(names))
	}
	c.ready(len(names))
	return c
}

func (c *Cluster) open(m *Member, ca *identity.CA, seeds []string, expect int) {
	c.t.Helper()
	cfg := config.Default()
	ip := m.Host.IP().String()
	cfg.Name, cfg.Region, cfg.Cluster = m.Name, m.Region, "scenario"
	cfg.Bind, cfg.Advertise = ip, ip
	cfg.DataDir, cfg.CertsDir = c.t.TempDir(), c.t.TempDir()
	m.CertsDir = cfg.CertsDir
	cfg.Keys = map[string]string{apiKey: apiSecret}
	cfg.GossipKeys = [][]byte{[]byte(gossipKey)}
	cfg.BootstrapExpect = min(expect, 5)
	for _, s := range seeds {
		if s != ip+":7946" {
			cfg.Seeds = append(cfg.Seeds, s)
		}
	}
	id, err := ca.Issue(m.Name, m.Region, nil, 0)
	check(c.t, err)
	o := node.Options{
		Config: cfg, Identity: id, Net: process{m.Host, &m.killed}, HostIPs: []net.IP{m.Host.IP()}, Log: logger(),
		CPU: func() float64 { return float64(m.CPU.Load()) / 100 },
	}
	c.change(&o)
	m.Node, err = node.New(o)
	check(c.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	m.cancel = cancel
	m.wg.Go(func() {
		if err := m.Node.Run(ctx); err != nil && !m.killed.Load() {
			c.t.Errorf("node %s: %v", m.Name, err)
		}
	})
}

// process is the network as a node's process sees it. A crashed node keeps running in the test, and must
// not connect again: it would remain the Raft leader.
type process struct {
	*sim.Host
	killed *atomic.Bool
}

func (p process) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if p.killed.Load() {
		return nil, net.ErrClosed
	}
	return p.Host.DialContext(ctx, network, addr)
}

// logger returns a logger that writes nothing unless SCENARIO_LOG is set.
func logger() *slog.Logger {
	if os.Getenv("SCENARIO_LOG") == "" {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(os.Stderr, nil))
}

func (c *Cluster) ready(n int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, m := range c.Nodes {
		for _, wait := range []func(context.Context, int) (string, error){m.Node.WaitMembers, m.Node.WaitLeader, m.Node.WaitLinks} {
			if line, err := wait(ctx, n); err != nil {
				c.t.Fatalf("node %s not ready: %s: %v", m.Name, line, err)
			}
		}
	}
}

// Close ends all clients, all nodes and the network.
func (c *Cluster) Close() {
	c.closed.Do(func() {
		c.Part()
		var wg sync.WaitGroup
		for _, m := range c.Nodes {
			wg.Go(func() { c.Stop(m) })
		}
		wg.Wait()
		c.Net.Close()
	})
}

// Part ends all clients except some, the newest first.
func (c *Cluster) Part(except ...*Client) {
	c.mu.Lock()
	all := c.clients
	c.clients = except
	c.mu.Unlock()
	for _, p := range slices.Backward(all) {
		if !slices.Contains(except, p) {
			_ = p.Close()
		}
	}
}

// Stop shuts down one node gracefully, and frees what a killed one has in the test's process.
func (c *Cluster) Stop(m *Member) {
	if m.Node == nil {
		return
	}
	m.cancel()
	m.wg.Wait()
	if err := m.Node.Close(); err != nil && !m.killed.Load() {
		c.t.Errorf("closing %s: %v", m.Name, err)
	}
	m.Node = nil
}

// Status returns the same as maille status on a node.
func (c *Cluster) Status(name string) *adminpb.StatusResponse {
	c.t.Helper()
	s, err := c.Nodes[name].Node.Admin().Status(c.t.Context(), &adminpb.StatusRequest{})
	check(c.t, err)
	return s
}

// Leader returns the name of the Raft leader, and those of the other nodes.
func (c *Cluster) Leader() (leader string, others []string) {
	c.t.Helper()
	for _, name := range slices.Sorted(maps.Keys(c.Nodes)) {
		if leader == "" {
			leader = c.Status(name).Leader
		}
		if name != leader {
			others = append(others, name)
		}
	}
	return leader, others
}

// Kill disconnects a node's host. The others get no message and no reset.
func (c *Cluster) Kill(name string) {
	c.Nodes[name].killed.Store(true)
	c.Net.Kill("node-" + name)
}

// Crash kills a node's process. The host resets its TCP connections.
func (c *Cluster) Crash(name string) {
	c.Nodes[name].killed.Store(true)
	c.Net.Crash("node-" + name)
}

// setState changes the state of nodes and waits until all nodes know it.
func (c *Cluster) setState(nodes []*Member, s view.State) {
	c.t.Helper()
	for _, m := range nodes {
		check(c.t, m.Node.Placement().SetState(c.t.Context(), s))
	}
	time.Sleep(time.Second)
}

// check ends the test if there is an error.
func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// within waits until ok returns true, and returns how long that took. It ends the test after limit.
func (c *Cluster) within(limit time.Duration, what string, ok func() bool) time.Duration {
	c.t.Helper()
	for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		if ok() {
			return time.Since(began)
		}
		if time.Since(began) > limit {
			c.t.Fatalf("%s: not within %v", what, limit)
		}
	}
}

// Metrics returns the metrics of a node, by name with labels.
func (c *Cluster) Metrics(name string) map[string]float64 {
	c.t.Helper()
	w := httptest.NewRecorder()
	c.Nodes[name].Node.Metrics().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	out := make(map[string]float64)
	for line := range strings.Lines(w.Body.String()) {
		i := strings.LastIndexByte(line, ' ')
		if v, err := strconv.ParseFloat(strings.TrimSpace(line[i+1:]), 64); err == nil && line[0] != '#' {
			out[line[:i]] = v
		}
	}
	return out
}

// Token signs claims with the cluster's key.
func (c *Cluster) Token(claims *auth.Claims) string {
	c.t.Helper()
	token, err := auth.Mint(apiKey, apiSecret, claims, time.Hour)
	check(c.t, err)
	return token
}

// Key returns the key pair that signs tokens of the cluster.
func (c *Cluster) Key() (key, secret string) { return apiKey, apiSecret }

// Show returns the same as maille room show on a node.
func (c *Cluster) Show(name, room string) *adminpb.RoomShowResponse {
	c.t.Helper()
	s, err := c.Nodes[name].Node.Admin().RoomShow(c.t.Context(), &adminpb.RoomShowRequest{Room: room})
	check(c.t, err)
	return s
}
