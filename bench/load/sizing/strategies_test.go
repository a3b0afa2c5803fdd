package sizing

import (
	"flag"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"maille/placement/policy"
)

const (
	planned = 0.6 // target bandwidth utilisation at the daily peak
	full    = 0.9
	loadLag = 2 * time.Second        // maximum age of the load data that placement sees
	relayed = 500 * time.Microsecond // latency that a node adds when relaying a packet
)

// lagging is a cluster whose placement sees old loads.
type lagging struct {
	*cluster
	recent  map[string]int // participants placed since the view's load was measured
	changed time.Duration  // when the view was last updated
}

// frenchCluster returns counts[r] nodes in each region of France. Only their bandwidth limits them.
func frenchCluster(counts []int, mbit float64) *lagging {
	var names []string
	for _, r := range frenchRegions {
		names = append(names, r.Name)
	}
	regions, a := newRegions(names, 0), Defaults()
	for r, count := range counts {
		regions[r].nodes = count
	}
	return &lagging{cluster: newCluster(regions, DefaultMachine(1024, mbit), &a), recent: make(map[string]int)}
}

// nodesFor returns the nodes that each region needs for its daily peak.
func nodesFor(day []scheduled, mbit float64) []int {
	counts := slices.Repeat([]int{1}, len(frenchRegions))
	c, open := frenchCluster(counts, mbit), make(map[int]*meeting)
	for _, e := range events(day) {
		switch from := day[e.meeting].from; e.participant {
		case 0:
			open[e.meeting] = &meeting{from: from, at: from} // each region's only node has its index
			c.charge(open[e.meeting])
			for _, r := range from {
				counts[r] = max(counts[r], ceil(c.utilisation(r)/planned))
			}
		case -1:
			c.end(open[e.meeting])
		}
	}
	return counts
}

func (c *cluster) end(m *meeting) {
	m.at = nil
	c.charge(m)
}

// refreshView updates placement's view if it is stale.
func (c *lagging) refreshView(now time.Duration) {
	if now < c.changed+loadLag {
		return
	}
	c.changed = now
	clear(c.recent)
	for node := range c.nodes {
		c.gossip(node)
	}
}

// chooser returns the node for a participant who joins a meeting from the given region.
type chooser func(r *rand.Rand, c *lagging, m *meeting, from int) int

// strategies lists the placement strategies to compare. The first is maille's own, as used by the Raft leader.
var strategies = []struct {
	name   string
	choose chooser
}{
	{"maille", ours},
	{"any node in the same region", nearest},
	{"one node near the first joiner", func(r *rand.Rand, c *lagging, m *meeting, from int) int {
		if m.at[0] != unplaced {
			return m.at[0]
		}
		return nearest(r, c, m, from)
	}},
	{"any node", func(r *rand.Rand, c *lagging, _ *meeting, _ int) int { return r.IntN(len(c.nodes)) }},
}

func nearest(r *rand.Rand, c *lagging, _ *meeting, from int) int {
	return slices.IndexFunc(c.nodes, func(n node) bool { return n.region == from }) + r.IntN(c.regions[from].nodes)
}

func ours(_ *rand.Rand, c *lagging, m *meeting, from int) int {
	node := c.choose(m, policy.Request{Region: c.regions[from].name, Recent: c.recent})
	c.recent[c.nodes[node].name]++
	return node
}

// results holds the metrics of one placement strategy.
type results struct {
	delays       []time.Duration // per participant: mean one-way latency from the others
	wan          float64         // inter-region bytes, from both node links and clients
	nodes, rooms int             // serving nodes summed over all meetings; number of meetings
	crowded      int             // participants who joined a full node
	busiest      float64         // highest utilisation of any node
}

func (f *results) mean() (sum time.Duration) {
	for _, d := range f.delays {
		sum += d
	}
	return sum / time.Duration(len(f.delays))
}

// simulate runs a day's joins, and measures each meeting when it ends.
func simulate(day []scheduled, c *lagging, choose chooser) *results {
	f, open, r := new(results), make(map[int]*meeting), rand.New(rand.NewPCG(1, 1))
	for _, e := range events(day) {
		c.refreshView(e.at)
		plan, m := &day[e.meeting], open[e.meeting]
		if e.participant < 0 {
			delete(open, e.meeting)
			f.measure(c.cluster, m, plan.end-plan.joins[0])
			c.end(m)
			continue
		}
		if m == nil {
			m = newMeeting(e.meeting, plan.from)
			open[e.meeting] = m
		}
		node := choose(r, c, m, plan.from[e.participant])
		m.at[e.participant] = node
		c.charge(m)
		f.busiest = max(f.busiest, c.utilisation(node))
		if c.utilisation(node) > policy.FullUtilisation {
			f.crowded++
		}
	}
	slices.Sort(f.delays)
	return f
}

func (f *results) measure(c *cluster, m *meeting, length time.Duration) {
	f.rooms++
	f.nodes += len(m.sites)
	for _, rates := range c.between([]*meeting{m}) {
		for _, rate := range rates {
			f.wan += rate / 8 * length.Seconds()
		}
	}
	for to, node := range m.at {
		s := m.sites[slices.IndexFunc(m.sites, func(s site) bool { return s.node == node })]
		if c.nodes[node].region != m.from[to] {
			f.wan += (s.toClients + s.fromClients) / float64(s.participants) / 8 * length.Seconds()
		}
		var sum time.Duration
		for from := range m.at {
			if from != to {
				sum += c.delay(m, from, to, m.sites[s.gateway].node)
			}
		}
		f.delays = append(f.delays, sum/time.Duration(max(len(m.at)-1, 1)))
	}
}

// delay returns the one-way latency between two participants, excluding their access links to their regional data
// centres. gateway is that of the receiver's node.
func (c *cluster) delay(m *meeting, from, to, gateway int) time.Duration {
	a, b := c.nodes[m.at[from]].region, c.nodes[m.at[to]].region
	d := (c.regions[m.from[from]].rtt[a] + c.regions[b].rtt[m.from[to]]) / 2
	switch {
	case m.at[from] == m.at[to]:
		return d
	case a != b && gateway != m.at[to]:
		d += localRTT/2 + relayed
	}
	return d + c.regions[a].rtt[b]/2 + relayed
}

var users = flag.Int("people", 10_000, "number of simulated users in TestPlacementIsBetterThanSimpleOnes")

// Compared with hosting each meeting on a single node, the placement policy yields lower latency and less inter-region
// traffic. Compared with always using the nearest node, it yields lower latency for the same traffic. `make
// bench-placement` prints the results for a larger population.
func TestPlacementIsBetterThanSimpleOnes(t *testing.T) {
	mbit := 10_000 * float64(*users) / 200_000 // scaled to keep the number of nodes constant
	day := workingDay(1, *users)
	counts := nodesFor(day, mbit)
	t.Logf("%d users in %d meetings on %d nodes", *users, len(day), sum(counts))
	var got []*results
	for _, strategy := range strategies {
		f := simulate(day, frenchCluster(counts, mbit), strategy.choose)
		t.Logf("%-30s delay %v, p95 %v; %.3g TB between regions, %.2f nodes per meeting, busiest node %.0f %%", strategy.name,
			f.mean().Round(10*time.Microsecond), f.delays[len(f.delays)*95/100].Round(10*time.Microsecond), f.wan/1e12,
			float64(f.nodes)/float64(f.rooms), 100*f.busiest)
		got = append(got, f)
	}
	us, nearest, first := got[0], got[1], got[2]
	if us.mean() >= first.mean() || us.wan >= first.wan {
		t.Error("one node near the first joiner is better")
	}
	if us.mean() >= nearest.mean() || us.wan > 1.001*nearest.wan {
		t.Error("any node in the same region is better")
	}
	if us.crowded > 0 {
		t.Errorf("%d participants joined a full node", us.crowded)
	}
}

// Three regions serve the participants of all regions. A meeting starts every 0.1 s and no participant leaves, until a
// node is full.
func TestTwiceTheNodesDoubleCapacity(t *testing.T) {
	const lyon, paris, marseille = 0, 9, 17
	served := []int{lyon, paris, marseille}
	day := workingDay(1, 30_000)
	capacity := func(nodes int) (participants int) {
		counts := make([]int, len(frenchRegions))
		for _, r := range served {
			counts[r] = nodes
		}
		c := frenchCluster(counts, 10_000)
		for i, plan := range day {
			c.refreshView(time.Duration(i+1) * 100 * time.Millisecond)
			m := newMeeting(i, plan.from)
			for j, from := range plan.from {
				m.at[j] = ours(nil, c, m, slices.MinFunc(served, func(a, b int) int { return int(c.regions[from].rtt[a] - c.regions[from].rtt[b]) }))
				if c.charge(m); c.utilisation(m.at[j]) > full {
					return participants
				}
				participants++
			}
		}
		t.Fatal("no node became full")
		return 0
	}
	three, six := capacity(1), capacity(2)
	t.Logf("3 nodes carry %d participants, 6 nodes %d", three, six)
	if float64(six) < 1.8*float64(three) {
		t.Errorf("3 nodes carry %d participants, and 6 only %d", three, six)
	}
}
