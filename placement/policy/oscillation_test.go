package policy

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/mesh/view"
	meshpb "maille/proto/mesh"
)

// movingCluster models nodes of one core, of which neighbours take a part that no measurement shows. Nodes decide on the
// previous interval's gossip, and placement decides where the clients of a moved meeting arrive.
type movingCluster struct {
	view.Snapshot
	movers    []Mover
	available []float64 // cores
	meetings  []*movingMeeting
}

type movingMeeting struct {
	name, region string
	streams      int      // each needs a hundredth of a core
	path         []string // the nodes that have served it
	movedAt      time.Time
}

func (m *movingMeeting) node() string { return m.path[len(m.path)-1] }

func drawMovingCluster(t *rapid.T, regions ...string) *movingCluster {
	size := rapid.IntRange(2, 5).Draw(t, "nodes")
	c := &movingCluster{movers: make([]Mover, size), available: slices.Repeat([]float64{1}, size)}
	c.At, c.RTT = time.Unix(0, 0), make(map[[2]string]time.Duration)
	for i := range size {
		n := view.Node{Name: fmt.Sprint(i), Region: rapid.SampledFrom(regions).Draw(t, "region"), Load: view.Load{CPUPool: uint64(i + 1), Cores: 1}}
		for _, other := range c.Nodes {
			c.RTT[view.Pair(n.Name, other.Name)] = 10 * time.Millisecond
		}
		c.Nodes = append(c.Nodes, n)
	}
	return c
}

func (c *movingCluster) open(n view.Node, streams ...int) {
	for _, s := range streams {
		c.meetings = append(c.meetings, &movingMeeting{name: fmt.Sprint(len(c.meetings)), region: n.Region, streams: s, path: []string{n.Name}})
	}
}

func (c *movingCluster) on(node string) (meetings []Meeting, demand float64) {
	for _, m := range c.meetings {
		if m.node() == node {
			meetings = append(meetings, Meeting{Record: roomOn(m.name, node), Movable: 4, Streams: m.streams})
			demand += float64(m.streams) / 100
		}
	}
	return meetings, demand
}

func (c *movingCluster) viewOf(node string) view.Snapshot {
	v := c.Snapshot
	v.Self = node
	return v
}

func (c *movingCluster) step(t *rapid.T) {
	c.At = c.At.Add(sampleInterval)
	next := slices.Clone(c.Nodes)
	for i, n := range c.Nodes {
		meetings, demand := c.on(n.Name)
		s := Sample{Interval: sampleInterval, Cores: min(demand, c.available[i])}
		if demand > c.available[i] {
			s.Shortage = view.CPUShortage
		}
		next[i].Load.CPU += (s.Cores - n.Load.CPU) / 5
		if next[i].Load.Shedding = c.movers[i].Observe(c.At, s); !c.movers[i].Due() {
			continue
		}
		moves, _ := c.movers[i].Plan(c.At, c.viewOf(n.Name), meetings)
		for _, move := range moves {
			if c.movers[slices.Index(c.Nodes, move.To)].Accept(c.At, c.viewOf(move.To.Name), move.Offer) {
				c.execute(t, move)
				c.movers[i].Sent(c.At, move.Offer.Rooms)
				break
			}
		}
	}
	c.Nodes = next
}

func (c *movingCluster) execute(t *rapid.T, move Move) {
	for _, m := range c.meetings {
		if !slices.ContainsFunc(move.Offer.Rooms, func(r *meshpb.OfferedRoom) bool { return r.Name == m.name }) {
			continue
		}
		for _, avoid := range [][]string{{m.node()}, nil} { // a resume and a rejoin
			plan, _ := Join(c.Snapshot, roomOn(m.name, m.node(), move.To.Name), Request{Room: m.name, Region: m.region, Avoid: avoid})
			if plan.Node != move.To.Name {
				t.Fatalf("meeting %s was sent to %s, but arrives on %s", m.name, move.To.Name, plan.Node)
			}
		}
		if rest := c.At.Sub(m.movedAt); slices.Contains(m.path, move.To.Name) || rest < 5*time.Minute {
			t.Fatalf("meeting %s has been on %v, and moves to %s after %v", m.name, m.path, move.To.Name, rest)
		}
		m.path, m.movedAt = append(m.path, move.To.Name), c.At
	}
}

func TestMeetingsDoNotOscillate(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates 30 hours")
	}
	movedTwice := false
	rapid.Check(t, func(t *rapid.T) {
		c := drawMovingCluster(t, "paris", "lyon", "brest")
		for _, n := range c.Nodes {
			c.open(n, rapid.SliceOfN(rapid.IntRange(1, 120), 0, 3).Draw(t, "meetings")...)
		}
		for range 6 {
			for i := range c.available {
				c.available[i] = rapid.SampledFrom([]float64{1, 0.02, 0.3}).Draw(t, "available")
			}
			for range 3 * time.Minute / sampleInterval {
				c.step(t)
			}
		}
		movedTwice = movedTwice || slices.ContainsFunc(c.meetings, func(m *movingMeeting) bool { return len(m.path) > 2 })
	})
	if !movedTwice {
		t.Error("no meeting moved twice, so none could have returned")
	}
}

// All nodes but one become overloaded at the same moment. The spare node is used, but never overloaded in turn.
func TestOverloadedNodesShareASpareNode(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawMovingCluster(t, "paris")
		for _, n := range c.Nodes[1:] {
			streams := rapid.IntRange(10, 40).Draw(t, "streams")
			c.open(n, slices.Repeat([]int{streams}, 100/streams+1)...)
		}
		demand := 0.0
		for range 2 * time.Minute / sampleInterval {
			c.step(t)
			if _, demand = c.on("0"); demand > 1 {
				t.Fatalf("the spare node needs %.2f cores", demand)
			}
		}
		if demand == 0 {
			t.Fatal("nothing moved")
		}
	})
}
