package integration

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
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

// API key, API secret and gossip key of the simulated cluster.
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
	// ExpectPanics stops a panic that a node recovers from failing the test.
	ExpectPanics atomic.Bool

	ca     *identity.CA
	change func(*node.Options)
	hosts  atomic.Int32 // number of client hosts created
	closed sync.Once

	mu      sync.Mutex // guards clients
	clients []*Client
}

// Member is one node of the cluster.
type Member struct {
	Name, Region string
	Host         *sim.Host
	Node         *node.Node
	CertsDir     string // the configured certificate directory, initially empty
	// CPU is the CPU usage that the node reports, in percent. It is simulated because real CPU time is unrelated to
	// virtual time.
	CPU atomic.Int32
	// PacketWait is how long the node believes that packets wait for its CPU, in nanoseconds.
	PacketWait atomic.Int64
	options    node.Options
	killed     atomic.Bool
	stop       func() error
}

// Start starts a node for each name ("paris", or "paris/2" for a second node in a region), with the given one-way
// latency between regions. It waits until a leader is elected, all links are up and the store has its current format.
// The nodes and all clients are closed when the test ends.
func Start(t testing.TB, seed uint64, delay time.Duration, names ...string) *Cluster {
	t.Helper()
	return start(t, seed, delay, func(*node.Options) {}, names...)
}

// StartWith is like Start but applies change to each node's configuration.
func StartWith(t testing.TB, seed uint64, delay time.Duration, change func(*config.Config), names ...string) *Cluster {
	t.Helper()
	return start(t, seed, delay, func(o *node.Options) { change(&o.Config) }, names...)
}

func start(t testing.TB, seed uint64, delay time.Duration, change func(*node.Options), names ...string) *Cluster {
	t.Helper()
	return StartOn(t, sim.New(seed), delay, change, names...)
}

// StartOn is like Start but uses the given network, which it closes, and applies change to each node's options.
func StartOn(t testing.TB, network *sim.Network, delay time.Duration, change func(*node.Options), names ...string) *Cluster {
	t.Helper()
	c := launchCluster(t, network, delay, change, names...)
	c.ready(len(names))
	return c
}

// launchCluster is like StartOn, but does not wait for a leader or for links.
func launchCluster(
	t testing.TB, network *sim.Network, delay time.Duration, change func(*node.Options), names ...string,
) *Cluster {
	t.Helper()
	c := &Cluster{t: t, Net: network, Nodes: make(map[string]*Member), change: change}
	t.TempDir() // called first, so that the directory is removed after Close runs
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
	return c
}

func (c *Cluster) open(m *Member, ca *identity.CA, seeds []string, expect int) {
	c.t.Helper()
	launcher := Launcher{Cluster: "scenario", CA: ca, Seeds: seeds, Founders: expect, NewDir: c.t.TempDir}
	o, err := launcher.Options(m.Name, m.Host)
	check(c.t, err)
	m.CertsDir = o.Config.CertsDir
	o.Config.Keys = map[string]string{apiKey: apiSecret}
	o.Config.RegionLearning = config.LearnNothing // the clients of all regions share one network prefix
	o.Net, o.Log = ProcessNet{m.Host, &m.killed}, logger()
	o.Shards = 2 // on any machine, so that packets cross shards
	o.CPU = func() float64 { return float64(m.CPU.Load()) / 100 }
	o.PacketWait = func() time.Duration { return time.Duration(m.PacketWait.Load()) }
	c.change(&o)
	o.Log = slog.New(panicWatch{o.Log.Handler(), c})
	m.options = o
	c.Restart(m)
}

// Restart starts a node that was stopped with Stop, with the same configuration and data directory.
func (c *Cluster) Restart(m *Member) {
	c.t.Helper()
	var err error
	m.Node, m.stop, err = Launch(m.options, func(err error) {
		if !m.killed.Load() {
			c.t.Errorf("node %s: %v", m.Name, err)
		}
	})
	check(c.t, err)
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

// Close shuts down all clients, all nodes and the network.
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

// Part closes all clients except the given ones, newest first.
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

// Stop shuts down one node gracefully. For a killed node, it frees the resources that the node still holds in the test
// process.
func (c *Cluster) Stop(m *Member) {
	if m.Node == nil {
		return
	}
	if err := m.stop(); err != nil && !m.killed.Load() {
		c.t.Errorf("closing %s: %v", m.Name, err)
	}
	m.Node = nil
}

// Status returns what "maille status" reports on the named node.
func (c *Cluster) Status(name string) *adminpb.StatusResponse {
	c.t.Helper()
	s, err := c.Nodes[name].Node.Admin().Status(c.t.Context(), &adminpb.StatusRequest{})
	check(c.t, err)
	return s
}

// Leader returns the name of the Raft leader and the names of the other nodes.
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

// Kill disconnects a node's host from the network. Its peers receive no notification and no TCP reset.
func (c *Cluster) Kill(name string) {
	c.Nodes[name].killed.Store(true)
	c.Net.Kill("node-" + name)
}

// Crash kills a node's process. The host resets its TCP connections.
func (c *Cluster) Crash(name string) {
	c.Nodes[name].killed.Store(true)
	c.Net.Crash("node-" + name)
}

// setState sets the state of the given nodes and waits for the change to propagate.
func (c *Cluster) setState(nodes []*Member, s view.State) {
	c.t.Helper()
	for _, m := range nodes {
		check(c.t, m.Node.Placement().SetState(c.t.Context(), s))
	}
	time.Sleep(time.Second)
}

// check fails the test immediately if err is not nil.
func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// waitFor polls until ok returns true and returns the elapsed time. It fails the test after limit.
func (c *Cluster) waitFor(limit time.Duration, what string, ok func() bool) time.Duration {
	c.t.Helper()
	for startedAt := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		if ok() {
			return time.Since(startedAt)
		}
		if time.Since(startedAt) > limit {
			c.t.Fatalf("%s: not within %v", what, limit)
		}
	}
}

// Metrics returns a node's metrics, keyed by metric name including labels.
func (c *Cluster) Metrics(name string) map[string]float64 {
	c.t.Helper()
	w := httptest.NewRecorder()
	c.Nodes[name].Node.Metrics().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	out := make(map[string]float64)
	for line := range strings.Lines(w.Body.String()) {
		series, value, _ := strings.CutLast(line, " ")
		if v, err := strconv.ParseFloat(strings.TrimSpace(value), 64); err == nil && line[0] != '#' {
			out[series] = v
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

// Key returns the API key and secret that sign the cluster's tokens.
func (c *Cluster) Key() (key, secret string) { return apiKey, apiSecret }

// Show returns what "maille room show" reports on the named node.
func (c *Cluster) Show(name, room string) *adminpb.RoomShowResponse {
	c.t.Helper()
	s, err := c.Nodes[name].Node.Admin().RoomShow(c.t.Context(), &adminpb.RoomShowRequest{Room: room})
	check(c.t, err)
	return s
}
