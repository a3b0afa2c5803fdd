package wanmodel

import (
	"fmt"
	"math/rand/v2"
	"time"

	"maille/bench/sim"
)

const (
	// VideoRate is the number of full-size video packets per second that the speaker must send.
	VideoRate = 300
	// videoPacketSize is theirs on a link, and smallPacketSize that of audio and probes, both in bytes with headers.
	videoPacketSize, smallPacketSize = 1250, 150
	// audioBitrate includes the link's feedback.
	videoBitrate, audioBitrate = VideoRate * videoPacketSize * 8, 150e3

	phaseCount = 3
	ms         = time.Millisecond
)

// Node is a node of the mesh. Its name is that of its site, a hyphen and a number.
type Node struct{ Name, Site string }

// Plan is a network and what happens to it.
type Plan struct {
	Nodes             []Node
	Speaker, Listener Node // at different sites
	// EndedLimit is set if a room that was limited to those two sites has ended before the faults.
	EndedLimit bool

	delays map[[2]string]time.Duration // between sites
	phases []phase
}

// phase is the set of faults at one time.
type phase []fault

// fault changes the paths from one site or node to another, and back if both is set.
type fault struct {
	from, to string
	both     bool
	what     string
	change   func(*sim.Path)
}

func (f fault) String() string {
	return fmt.Sprintf("%s%s%s %s;", f.from, map[bool]string{false: ">", true: "<>"}[f.both], f.to, f.what)
}

func (f fault) hits(from, to Node) bool {
	is := func(n Node, name string) bool { return n.Name == name || n.Site == name }
	return is(from, f.from) && is(to, f.to) || f.both && is(from, f.to) && is(to, f.from)
}

// Draw returns the plan of a seed, with 2 to maxSites sites (at most 5) of 1 to maxNodes nodes each.
func Draw(seed uint64, maxSites, maxNodes int) *Plan {
	random := rand.New(rand.NewPCG(seed, 0))
	p := &Plan{delays: make(map[[2]string]time.Duration), EndedLimit: random.IntN(5) == 0}
	sites := []string{"paris", "lyon", "brest", "nice", "lille"}[:2+random.IntN(maxSites-1)]
	for i, site := range sites {
		for n := range 1 + random.IntN(maxNodes) {
			p.Nodes = append(p.Nodes, Node{fmt.Sprintf("%s-%d", site, n+1), site})
		}
		for _, other := range sites[:i] {
			delay := time.Duration(3+random.IntN(28)) * ms
			p.delays[[2]string{site, other}], p.delays[[2]string{other, site}] = delay, delay
		}
	}
	p.Speaker = p.Nodes[random.IntN(len(p.Nodes))]
	p.Listener = p.elsewhere(random, p.Speaker)
	for last := phase(nil); len(p.phases) < phaseCount; {
		// Partitions are left to bench/robustness.
		if next := p.drawPhase(random, last); p.best(next).share > 0 {
			p.phases, last = append(p.phases, next), next
		}
	}
	return p
}

func (p *Plan) elsewhere(random *rand.Rand, from Node) Node {
	for {
		if n := p.Nodes[random.IntN(len(p.Nodes))]; n.Site != from.Site {
			return n
		}
	}
}

// drawPhase keeps some faults, and adds one on the meeting's path and up to two on its detours.
func (p *Plan) drawPhase(random *rand.Rand, last phase) (next phase) {
	for _, f := range last {
		if random.IntN(3) == 0 {
			next = append(next, f)
		}
	}
	next = append(next, drawFault(random, p.Speaker, p.Listener))
	for range random.IntN(3) {
		if random.IntN(2) == 0 {
			next = append(next, drawFault(random, p.Speaker, p.elsewhere(random, p.Speaker)))
		} else {
			next = append(next, drawFault(random, p.elsewhere(random, p.Listener), p.Listener))
		}
	}
	return next
}

func drawFault(random *rand.Rand, from, to Node) fault {
	if random.IntN(4) == 0 {
		from, to = to, from
	}
	f := fault{from: from.Site, to: to.Site, both: random.IntN(2) == 0}
	if random.IntN(3) == 0 {
		f.from, f.to = from.Name, to.Name
	}
	between := func(low, high float64) float64 { return low + (high-low)*random.Float64() }
	switch delay := time.Duration(between(5, 101)) * ms; random.IntN(10) {
	case 0, 1:
		f.what, f.change = "is cut", func(p *sim.Path) { p.Loss = 1 }
	case 2:
		share := between(.1, .9)
		f.what = fmt.Sprintf("delays %.0f%% by %v", 100*share, delay)
		f.change = func(p *sim.Path) { p.Reorder, p.ReorderAbove, p.ReorderDelay = share, 0, delay }
	case 3:
		f.what = fmt.Sprintf("delays large packets by %v", delay)
		f.change = func(p *sim.Path) { p.Reorder, p.ReorderAbove, p.ReorderDelay = 1, 1000, delay }
	case 4:
		share := between(.05, .5)
		f.what, f.change = fmt.Sprintf("duplicates %.0f%%", 100*share), func(p *sim.Path) { p.Duplicate = share }
	case 5:
		share := between(.05, .7)
		f.what, f.change = fmt.Sprintf("damages %.0f%%", 100*share), func(p *sim.Path) { p.BitErrors = share }
	case 6:
		size := int(between(400, 1000))
		f.what, f.change = fmt.Sprintf("filters over %d bytes", size), func(p *sim.Path) { p.MTU = size }
	case 7:
		share, burst := between(.01, .3), between(1, 4)
		f.what = fmt.Sprintf("loses %.0f%% in bursts of %.1f", 100*share, burst)
		f.change = func(p *sim.Path) { p.Loss, p.Burst = max(p.Loss, share), burst }
	case 8:
		f.what, f.change = fmt.Sprintf("is %v longer", delay), func(p *sim.Path) { p.Delay += delay }
	case 9:
		rate, buffer := between(.4, 1.6)*videoBitrate, between(.02, .5)
		f.what = fmt.Sprintf("carries %.1f Mbit/s with a buffer of %.0f ms", rate/1e6, 1000*buffer)
		f.change = func(p *sim.Path) { p.Rate, p.Queue = rate, int(rate/8*buffer) }
	}
	return f
}

// path returns the conditions from one node to another.
func (p *Plan) path(faults phase, from, to Node) sim.Path {
	path := sim.Path{Delay: max(p.delays[[2]string{from.Site, to.Site}], ms/4)}
	for _, f := range faults {
		if f.hits(from, to) {
			f.change(&path)
		}
	}
	return path
}
