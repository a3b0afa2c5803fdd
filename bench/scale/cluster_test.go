package scale

import (
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"maille/bench/fasttest"
	"maille/bench/sim"
	"maille/mesh/identity"
	"maille/node/config"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() {
		return // every test here takes more than a second
	}
	debug.SetGCPercent(400) // trades memory for CPU time
	fasttest.UseMemory()
	fasttest.UseOneThread()
	goleak.VerifyTestMain(m)
}

const (
	// latency is the one-way latency between any two hosts.
	latency = 5 * time.Millisecond
	// settleTime lets a new cluster finish choosing its voters.
	settleTime = 10 * time.Second
)

// testCluster is a set of nodes and a webhook receiver. Only the test's goroutine starts and stops nodes.
type testCluster struct {
	t        *testing.T
	net      *sim.Network
	receiver *receiver
	machines []*machine
	byName   map[string]*machine
	crashes  sync.WaitGroup // crashed nodes whose goroutines are still ending
	// linkDrops counts the link changes between two nodes of which neither was starting or stopping.
	linkDrops atomic.Int64

	mu    sync.Mutex // guards nodes against publish
	nodes []*node    // by machine; nil while the node is down
	// deaths counts, by recording, the nodes that crashed while they ran it.
	deaths map[string]int
}

// inCluster runs fn in virtual time with a cluster that is ready. Afterwards it checks that no link has dropped.
func inCluster(t *testing.T, size int, fn func(*testing.T, *testCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &testCluster{t: t, net: sim.New(1), byName: make(map[string]*machine), nodes: make([]*node, size)}
		c.net.Default(sim.Path{Delay: latency})
		c.receiver = &receiver{t: t, host: c.net.Host("receiver", "backend", receiverIP), events: make(map[string]*expected), latest: make(map[string]int)}
		c.receiver.start()
		defer c.close()
		ca, err := identity.NewCA("scale", 0)
		check(t, err)
		var all []int
		for i := range size {
			c.addMachine(ca, i)
			all = append(all, i)
		}
		c.start(all...)
		time.Sleep(settleTime)
		fn(t, c)
		if n := c.linkDrops.Load(); n > 0 {
			t.Errorf("%d link changes between nodes that were not restarting", n)
		}
	})
}

func (c *testCluster) addMachine(ca *identity.CA, i int) {
	ip := func(i int) string { return fmt.Sprintf("10.0.%d.1", i) }
	cfg := config.Default()
	cfg.Name, cfg.Region, cfg.Cluster = fmt.Sprintf("node-%02d", i), fmt.Sprint("region-", i%3), "scale"
	cfg.Bind, cfg.Advertise, cfg.DataDir = ip(i), ip(i), c.t.TempDir()
	cfg.Keys = map[string]string{"APIscale": "a-secret-for-scale-tests-of-32-bytes"}
	cfg.GossipKeys = [][]byte{[]byte("0123456789abcdef0123456789abcdef")}
	cfg.BootstrapExpect = min(len(c.nodes), 5)
	cfg.Webhook.URLs = []string{"http://" + receiverIP + "/"}
	for seed := range cfg.BootstrapExpect {
		if seed != i {
			cfg.Seeds = append(cfg.Seeds, fmt.Sprint(ip(seed), ":", cfg.Ports.Gossip))
		}
	}
	id, err := ca.Issue(cfg.Name, cfg.Region, nil, 0)
	check(c.t, err)
	m := &machine{host: c.net.Host(cfg.Name, cfg.Region, ip(i)), config: cfg, identity: id}
	m.restarting.Store(true)
	c.machines, c.byName[cfg.Name] = append(c.machines, m), m
}

// start starts the given nodes, which must be all that are down, and waits until the cluster is complete.
func (c *testCluster) start(down ...int) {
	for _, i := range down {
		c.swap(i, c.startNode(c.machines[i]))
	}
	c.waitFor(2*time.Minute, "all links and a leader", func() bool {
		return c.all(func(n *node) bool {
			return len(n.mesh.Peers()) == len(c.nodes)-1 && len(n.mesh.Raft().Servers()) == len(c.nodes) && n.mesh.Quorum()
		})
	})
	c.waitFor(10*time.Second, "Raft to record that the nodes serve again", func() bool {
		records := c.nodes[c.leader()].mesh.State()
		return c.all(func(n *node) bool { return records.Node(n.Name()).GetState() == meshpb.NodeState_NODE_STATE_SERVING })
	})
	time.Sleep(time.Second) // two nodes that dial each other simultaneously replace their first link
	for _, i := range down {
		c.machines[i].restarting.Store(false)
	}
}

func (c *testCluster) swap(i int, n *node) (old *node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	old, c.nodes[i] = c.nodes[i], n
	return old
}

// stop shuts a node down cleanly.
func (c *testCluster) stop(i int) {
	c.machines[i].restarting.Store(true)
	check(c.t, c.swap(i, nil).close())
}

// crash kills a node's process. The next run gets a copy of the data directory as it is now.
func (c *testCluster) crash(i int) {
	m, n := c.machines[i], c.swap(i, nil)
	m.restarting.Store(true)
	m.config.DataDir = c.copyDataDir(i)
	n.crashed.Store(true)
	c.net.Crash(m.config.Name)
	c.crashes.Go(func() { _ = n.close() })
}

// copyDataDir copies a node's files once all pending writes are done. Disk I/O takes no virtual time.
func (c *testCluster) copyDataDir(i int) string {
	synctest.Wait()
	dir := c.t.TempDir()
	check(c.t, os.CopyFS(dir, os.DirFS(c.machines[i].config.DataDir)))
	return dir
}

func (c *testCluster) close() {
	for _, m := range c.machines {
		m.restarting.Store(true)
	}
	var wg sync.WaitGroup
	for _, n := range c.nodes {
		if n != nil {
			wg.Go(func() { _ = n.close() })
		}
	}
	wg.Wait()
	c.crashes.Wait()
	c.receiver.stop()
	c.net.Close()
}

func (c *testCluster) linkChanged(a, b string) {
	if !c.byName[a].restarting.Load() && !c.byName[b].restarting.Load() && c.linkDrops.Add(1) == 1 {
		c.t.Errorf("the link from %s to %s changed at %s", a, b, time.Now().Format(time.TimeOnly))
	}
}

// publish publishes an event on node i, or on the next node that is up.
func (c *testCluster) publish(i int, e *livekit.WebhookEvent) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.nodes[i%len(c.nodes)] == nil {
		i++
	}
	c.nodes[i%len(c.nodes)].events.Publish(e)
}

func (c *testCluster) leader() (i int) {
	c.waitFor(time.Minute, "a leader", func() bool {
		i = slices.IndexFunc(c.nodes, func(n *node) bool { return n != nil && n.mesh.IsLeader() })
		return i >= 0
	})
	return i
}

// all reports whether a condition holds on every node. All nodes must be up.
func (c *testCluster) all(ok func(*node) bool) bool {
	return !slices.ContainsFunc(c.nodes, func(n *node) bool { return !ok(n) })
}

// poll reports whether a condition becomes true within a timeout.
func poll(timeout time.Duration, ok func() bool) bool {
	for deadline := time.Now().Add(timeout); !ok(); time.Sleep(250 * time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}

func (c *testCluster) waitFor(timeout time.Duration, what string, ok func() bool) {
	c.t.Helper()
	if !poll(timeout, ok) {
		c.t.Fatalf("timed out after %v waiting for %s", timeout, what)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
