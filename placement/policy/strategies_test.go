package policy_test

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"maille/mesh/view"
	"maille/placement/policy"
	meshpb "maille/proto/mesh"
)

const (
	planned = 0.6  // target bandwidth utilisation at the daily peak
	reserve = 0.85 // utilisation at which placement considers a node full
	full    = 0.9
	loadLag = 2 * time.Second        // maximum age of the load data that placement sees
	relayed = 500 * time.Microsecond // latency that a node adds when relaying a packet
)

// downlinkBitrate returns the bitrate in bit/s that a participant receives in a meeting of the given size: one large
// video, up to eight thumbnails, and up to three audio tracks.
func downlinkBitrate(participants int) float64 {
	if participants < 2 {
		return 0
	}
	return 1.5e6 + 0.15e6*float64(min(participants-1, 9)-1) + 32e3*float64(min(participants-1, 3))
}

// mesh models the nodes and their load.
type mesh struct {
	view    view.Snapshot // the cluster as placement sees it
	region  []int         // region index of each node
	load    []view.Load
	recent  map[string]int // participants placed since the view's load was measured
	changed time.Duration  // when the view was last updated
}

// newMesh returns a mesh with counts[r] nodes in region r, each with the given bandwidth in bit/s in each direction.
func newMesh(counts []int, bandwidth float64) *mesh {
	m := &mesh{recent: make(map[string]int), view: view.Snapshot{RTT: make(map[[2]string]time.Duration)}}
	for r, count := range counts {
		for i := range count {
			n := view.Node{Name: fmt.Sprintf("%s-%02d", regions[r].name, i+1), Region: regions[r].name}
			for j, other := range m.view.Nodes {
				m.view.RTT[view.Pair(n.Name, other.Name)] = 2 * oneWay[r][m.region[j]]
			}
			m.view.Nodes, m.region, m.load = append(m.view.Nodes, n), append(m.region, r), append(m.load, view.Load{Bandwidth: bandwidth})
		}
	}
	return m
}

// meshFor returns a mesh with enough nodes in each region for that region's daily peak.
func meshFor(day []meeting, bandwidth float64) *mesh {
	need, peak, counts := make([]float64, len(regions)), make([]float64, len(regions)), make([]int, len(regions))
	for _, e := range events(day) {
		m := day[e.meeting]
		if e.participant >= 0 {
			r := m.from[e.participant]
			need[r] += downlinkBitrate(len(m.from))
			peak[r] = max(peak[r], need[r])
			continue
		}
		for _, r := range m.from {
			need[r] -= downlinkBitrate(len(m.from))
		}
	}
	for r := range counts {
		counts[r] = max(1, int(math.Ceil(peak[r]/(planned*bandwidth))))
	}
	return newMesh(counts, bandwidth)
}

// refreshView updates placement's view if it is stale.
func (m *mesh) refreshView(now time.Duration) {
	if now < m.changed+loadLag {
		return
	}
	m.changed = now
	clear(m.recent)
	for i := range m.view.Nodes {
		m.view.Nodes[i].Load = m.load[i]
	}
}

// Utilisation returns the fraction of a node's bandwidth that is in use.
func (m *mesh) Utilisation(node int) float64 {
	return max(m.load[node].BitsIn, m.load[node].BitsOut) / m.load[node].Bandwidth
}

// room is a meeting in progress.
type room struct {
	name   string
	size   int   // expected number of participants
	from   []int // region of each participant who has joined
	at     []int // node of each participant
	nodes  []int // serving nodes, in the order they were added
	record *meshpb.Room
}

// join places a participant on a node.
func (r *room) join(m *mesh, from, node int) {
	r.addLoad(m, -1)
	r.from, r.at = append(r.from, from), append(r.at, node)
	if !slices.Contains(r.nodes, node) {
		r.nodes = append(r.nodes, node)
	}
	r.addLoad(m, 1)
}

// addLoad adds the room's load to its nodes, or removes it if sign is -1.
func (r *room) addLoad(m *mesh, sign int) {
	stream := downlinkBitrate(r.size) * float64(sign)
	add := func(node, participants int, in, out float64) {
		l := &m.load[node]
		l.Participants, l.BitsIn, l.BitsOut = l.Participants+participants, l.BitsIn+in, l.BitsOut+out
	}
	for _, node := range r.at {
		add(node, sign, stream/float64(r.size), stream)
	}
	for _, node := range r.nodes[min(1, len(r.nodes)):] { // each additional node receives the remote tracks via the room's first node
		add(node, 0, stream, 0)
		add(r.nodes[0], 0, 0, stream)
	}
}

// chooser returns the node for a participant who joins room r from the given region.
type chooser func(m *mesh, r *room, from int) int

// strategies lists the placement strategies to compare. The first is maille's own, as used by the Raft leader.
var strategies = []struct {
	name   string
	choose func(*rand.Rand) chooser
}{
	{"maille", func(*rand.Rand) chooser { return ours }},
	{"any node in the same region", nearest},
	{"one node near the first joiner", func(r *rand.Rand) chooser {
		return func(m *mesh, room *room, from int) int {
			if len(room.at) > 0 {
				return room.at[0]
			}
			return nearest(r)(m, room, from)
		}
	}},
	{"any node", func(r *rand.Rand) chooser {
		return func(m *mesh, _ *room, _ int) int { return r.IntN(len(m.region)) }
	}},
}

func nearest(r *rand.Rand) chooser {
	return func(m *mesh, _ *room, from int) int {
		first, _ := slices.BinarySearch(m.region, from)
		next, _ := slices.BinarySearch(m.region, from+1)
		return first + r.IntN(next-first)
	}
}

func ours(m *mesh, r *room, from int) int {
	plan, err := policy.Join(m.view, r.record, policy.Request{Room: r.name, Region: regions[from].name, Recent: m.recent})
	if err != nil {
		panic(err) // every region has a node
	}
	m.recent[plan.Node]++
	if r.record == nil {
		r.record = &meshpb.Room{Name: r.name, Serving: make(map[string]*meshpb.NodeList)}
	}
	if plan.New {
		l := r.record.Serving[plan.Region]
		if l == nil {
			l = new(meshpb.NodeList)
			r.record.Serving[plan.Region] = l
		}
		l.Nodes = append(l.Nodes, plan.Node)
		slices.Sort(l.Nodes)
	}
	return slices.IndexFunc(m.view.Nodes, func(n view.Node) bool { return n.Name == plan.Node })
}

// results holds the metrics of one placement strategy.
type results struct {
	delays       []time.Duration // per participant: mean one-way latency from the others
	wan          float64         // inter-region bytes, from both node links and clients
	nodes, rooms int             // serving nodes summed over all meetings; number of meetings
	crowded      int             // participants who joined a node above the reserve threshold
	busiest      float64         // highest utilisation of any node
}

func (f *results) mean() (sum time.Duration) {
	for _, d := range f.delays {
		sum += d
	}
	return sum / time.Duration(len(f.delays))
}

// simulate runs a day's joins, and measures each meeting when it ends.
func simulate(day []meeting, m *mesh, choose chooser) *results {
	f, open := new(results), make(map[int]*room)
	for _, e := range events(day) {
		m.refreshView(e.at)
		plan, r := &day[e.meeting], open[e.meeting]
		if e.participant < 0 {
			delete(open, e.meeting)
			f.measure(m, r, plan.end-plan.joins[0])
			r.addLoad(m, -1)
			continue
		}
		if r == nil {
			r = &room{name: fmt.Sprintf("meeting-%d", e.meeting), size: len(plan.from)}
			open[e.meeting] = r
		}
		node := choose(m, r, plan.from[e.participant])
		r.join(m, plan.from[e.participant], node)
		f.busiest = max(f.busiest, m.Utilisation(node))
		if m.Utilisation(node) > reserve {
			f.crowded++
		}
	}
	slices.Sort(f.delays)
	return f
}

func (f *results) measure(m *mesh, r *room, length time.Duration) {
	f.rooms++
	f.nodes += len(r.nodes)
	// Every participant speaks and is displayed for an equal share of the time. Each track is sent to a region once.
	stream, n := downlinkBitrate(r.size)/8*length.Seconds(), len(r.at)
	here, gateways := make([]int, len(regions)), make([]int, len(regions)) // per region: participant count and the room's first node
	for i, node := range r.at {
		region := m.region[node]
		if here[region]++; here[region] == 1 || node < gateways[region] {
			gateways[region] = node
		}
		if region != r.from[i] {
			f.wan += stream
		}
	}
	for _, participants := range here {
		if participants > 0 {
			f.wan += stream * float64(n-participants) / float64(n)
		}
	}
	for to := range r.at {
		var sum time.Duration
		for from := range r.at {
			if from != to {
				sum += m.delay(r, from, to, gateways)
			}
		}
		f.delays = append(f.delays, sum/time.Duration(max(n-1, 1)))
	}
}

// delay returns the one-way latency between two participants, excluding their access links to their regional data
// centres.
func (m *mesh) delay(r *room, from, to int, gateways []int) time.Duration {
	a, b := m.region[r.at[from]], m.region[r.at[to]]
	d := oneWay[r.from[from]][a] + oneWay[b][r.from[to]]
	switch {
	case r.at[from] == r.at[to]:
		return d
	case a != b && gateways[b] != r.at[to]:
		d += equipment + relayed
	}
	return d + oneWay[a][b] + relayed
}

var users = flag.Int("people", 10_000, "number of simulated users in TestPlacementIsBetterThanSimpleOnes")

// Compared with hosting each meeting on a single node, the placement policy yields lower latency and less inter-region
// traffic. Compared with always using the nearest node, it yields lower latency for the same traffic. `make
// bench-placement` prints the results for a larger population.
func TestPlacementIsBetterThanSimpleOnes(t *testing.T) {
	const seed = 1
	bandwidth := 10e9 * float64(*users) / 200_000 // scaled to keep the number of nodes constant
	day := workingDay(seed, *users)
	t.Logf("%d users in %d meetings", *users, len(day))
	var got []*results
	for _, strategy := range strategies {
		f := simulate(day, meshFor(day, bandwidth), strategy.choose(rand.New(rand.NewPCG(seed, 1))))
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
	capacity := func(nodes int) (participants int) {
		counts := make([]int, len(regions))
		counts[lyon], counts[paris], counts[marseille] = nodes, nodes, nodes
		m := newMesh(counts, 10e9)
		for i, plan := range workingDay(1, 100_000) {
			m.refreshView(time.Duration(i+1) * 100 * time.Millisecond)
			r := &room{name: fmt.Sprintf("meeting-%d", i), size: len(plan.from)}
			for _, from := range plan.from {
				from = slices.MinFunc([]int{lyon, paris, marseille}, func(a, b int) int { return int(oneWay[from][a] - oneWay[from][b]) })
				node := ours(m, r, from)
				if r.join(m, from, node); m.Utilisation(node) > full {
					return participants
				}
				participants++
			}
		}
		return participants
	}
	three, six := capacity(1), capacity(2)
	t.Logf("3 nodes carry %d participants, 6 nodes %d", three, six)
	if float64(six) < 1.8*float64(three) {
		t.Errorf("3 nodes carry %d participants, and 6 only %d", three, six)
	}
}
