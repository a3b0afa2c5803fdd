package sizing

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"maille/bench/load/france"
	"maille/mesh/view"
	"maille/placement/policy"
	meshpb "maille/proto/mesh"
)

// localRTT is the RTT within a region.
const localRTT = time.Millisecond

// region is a region of a simulated cluster.
type region struct {
	name  string
	nodes int
	rtt   []time.Duration // to each region
	// jobCores is each of its participants' share of the region's recordings and subtitles. Those thus follow the
	// participants to their nodes, also after a failure.
	jobCores float64
}

// newRegions returns regions without nodes. unknown is the RTT of a pair that is not in France.
func newRegions(names []string, unknown time.Duration) []region {
	regions := make([]region, len(names))
	for i, name := range names {
		regions[i] = region{name: name, rtt: slices.Repeat([]time.Duration{unknown}, len(names))}
		a, located := france.Find(name)
		for j, other := range names {
			if b, ok := france.Find(other); ok && located {
				regions[i].rtt[j] = 2 * france.Delay(a, b)
			}
		}
		regions[i].rtt[i] = localRTT
	}
	return regions
}

type node struct {
	usage
	name   string
	region int
}

// unplaced stands for the node of a participant that has none.
const unplaced = -1

// meeting is a meeting in progress. Its participants are in display order.
type meeting struct {
	name  string
	from  []int  // the region of each participant
	at    []int  // the node of each participant
	sites []site // what the cluster's nodes have been charged for it
}

func newMeeting(number int, from []int) *meeting {
	return &meeting{name: fmt.Sprintf("meeting-%d", number), from: from, at: slices.Repeat([]int{unplaced}, len(from))}
}

// nodes returns the nodes that serve m, in ascending order.
func (m *meeting) nodes() (nodes []int) {
	for _, node := range m.at {
		if i, ok := slices.BinarySearch(nodes, node); !ok && node != unplaced {
			nodes = slices.Insert(nodes, i, node)
		}
	}
	return nodes
}

// cluster simulates nodes and their load.
type cluster struct {
	machine   Machine
	media     *media
	relayCost float64
	regions   []region
	nodes     []node         // in name order
	index     map[string]int // into nodes
	view      view.Snapshot  // the running nodes, as placement sees them
	scratch   []view.Node    // reused by nearby
	// batchSize is the number of a meeting's participants who are placed before the loads are updated. Those from one
	// region share a decision.
	batchSize int
}

func newCluster(regions []region, machine Machine, a *Assumptions) *cluster {
	c := &cluster{machine: machine, media: a.media(), relayCost: a.RelayCost, regions: regions, index: make(map[string]int), batchSize: 1}
	for r, region := range regions {
		for i := range region.nodes {
			c.nodes = append(c.nodes, node{name: fmt.Sprintf("%s-%d", region.name, i+1), region: r})
		}
	}
	slices.SortFunc(c.nodes, func(a, b node) int { return cmp.Compare(a.name, b.name) })
	c.view.RTT = make(map[[2]string]time.Duration)
	for i, n := range c.nodes {
		c.index[n.name] = i
		c.view.Nodes = append(c.view.Nodes, view.Node{Name: n.name, Region: regions[n.region].name})
		for _, other := range c.nodes[:i] {
			c.view.RTT[view.Pair(n.name, other.name)] = regions[n.region].rtt[other.region]
		}
	}
	return c
}

func (c *cluster) cores(u usage) float64 { return c.machine.cores(u, c.relayCost) }

// load returns what a node would advertise. A plan sizes its memory afterwards, so that is never the scarcest resource.
func (c *cluster) load(node int) view.Load {
	u := c.nodes[node].usage
	return view.Load{
		CPU: c.cores(u) / c.machine.Cores, Participants: u.participants,
		BitsIn: u.in(), BitsOut: u.out(), Bandwidth: c.machine.BandwidthMbit * 1e6,
	}
}

func (c *cluster) utilisation(node int) float64 { return policy.Utilisation(c.load(node)) }

// gossip updates placement's view of a node, if it is running.
func (c *cluster) gossip(node int) {
	i, ok := slices.BinarySearchFunc(c.view.Nodes, c.nodes[node].name, func(n view.Node, name string) int { return cmp.Compare(n.Name, name) })
	if ok {
		l := c.load(node)
		l.Busy = policy.Busy(l, c.view.Nodes[i].Load.Busy)
		c.view.Nodes[i].Load = l
	}
}

// charge brings the nodes' usage up to date with a meeting's participants.
func (c *cluster) charge(m *meeting) {
	for _, s := range m.sites {
		c.nodes[s.node].add(s.usage, -1)
	}
	m.sites = c.traffic(m)
	for _, s := range m.sites {
		c.nodes[s.node].add(s.usage, 1)
	}
}

// choose returns the node that placement assigns to a participant. req.Room is filled in.
func (c *cluster) choose(m *meeting, req policy.Request) int {
	room := &meshpb.Room{Name: m.name, Serving: make(map[string]*meshpb.NodeList)}
	var serving []string
	for _, node := range m.nodes() {
		name, region := c.nodes[node].name, c.regions[c.nodes[node].region].name
		serving = append(serving, name)
		room.Serving[region] = &meshpb.NodeList{Nodes: append(room.Serving[region].GetNodes(), name)}
	}
	req.Room = m.name
	// Scoring every node would take most of a plan's time. If the best node costs less than the penalty for crossing to
	// another region, the nodes that were left out could not have won.
	rows := policy.Explain(c.nearby(policy.Region(c.view, req), serving), room, req)
	if slices.ContainsFunc(rows, func(r policy.Row) bool { return rows[0].Cost() < r.Crossing }) {
		return c.index[rows[0].Node]
	}
	plan, err := policy.Join(c.view, room, req)
	if err != nil {
		panic(err) // a simulated cluster keeps a node, and its rooms allow every region
	}
	return c.index[plan.Node]
}

// nearby returns a view with a region's nodes, a room's serving nodes, and at least one node of another region if there
// is any. It is valid until the next call.
func (c *cluster) nearby(region string, serving []string) view.Snapshot {
	v, hasRemote := c.view, false
	c.scratch = c.scratch[:0]
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Region == region || !hasRemote || slices.Contains(serving, n.Name) {
			c.scratch, hasRemote = append(c.scratch, *n), hasRemote || n.Region != region
		}
	}
	v.Nodes = c.scratch
	return v
}

// seat places the participants of a meeting that have no node. Those whose region has no running node connect to entry.
func (c *cluster) seat(m *meeting, entry string) {
	unreported := 0
	for first, from := range m.from {
		if m.at[first] != unplaced {
			continue
		}
		node := c.choose(m, policy.Request{Region: c.regions[from].name, Entry: entry})
		for i := first; i < len(m.at) && unreported < c.batchSize; i++ {
			if m.at[i] == unplaced && m.from[i] == from {
				m.at[i] = node
				unreported++
			}
		}
		if unreported == c.batchSize || !slices.Contains(m.at[first:], unplaced) {
			unreported = 0
			c.charge(m)
			for _, s := range m.sites {
				c.gossip(s.node)
			}
		}
	}
}

// open places new meetings, given the region of each of their participants.
func (c *cluster) open(participants [][]int) []*meeting {
	meetings := make([]*meeting, len(participants))
	for i, from := range participants {
		meetings[i] = newMeeting(i, from)
		c.seat(meetings[i], "")
	}
	return meetings
}

// between returns the bit/s that the nodes of each region relay to those of each other region.
func (c *cluster) between(meetings []*meeting) [][]float64 {
	rates := make([][]float64, len(c.regions))
	for i := range rates {
		rates[i] = make([]float64, len(c.regions))
	}
	for _, m := range meetings {
		for _, s := range m.sites {
			for i, rate := range s.relayed {
				if from, to := c.nodes[s.node].region, c.nodes[m.sites[i].node].region; from != to {
					rates[from][to] += rate
				}
			}
		}
	}
	return rates
}

// servedElsewhere counts the participants whose node is in another region.
func (c *cluster) servedElsewhere(meetings []*meeting) (n int) {
	for _, m := range meetings {
		for i, node := range m.at {
			if c.nodes[node].region != m.from[i] {
				n++
			}
		}
	}
	return n
}
