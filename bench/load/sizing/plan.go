package sizing

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"maille/mesh/gossip"
	"maille/placement/policy"
)

const (
	// maxParticipants keeps a simulation within a minute.
	maxParticipants = 500_000
	// maxRounds is how often a plan is simulated, with more nodes each time, before the machine counts as too small.
	maxRounds = 10
	// batchShare is the share of a node that the participants of one batch may take. Placing them one by one is slower,
	// and differs only on a node that is about to become busy.
	batchShare = 0.01
	// quorumNodes is the smallest cluster that keeps its quorum without a node.
	quorumNodes = 3
	// minCores is the smallest machine that docs/mesh.md recommends.
	minCores = 2
)

// Input is what a plan is made from.
type Input struct {
	Users       []Users
	Machine     Machine
	Assumptions Assumptions
	// OneServer asks for the size of a single server, instead of a number of nodes.
	OneServer bool
}

// planner holds a plan in progress.
type planner struct {
	Input
	participants []int // by region
	regions      []region

	cluster  *cluster
	meetings []*meeting
	worst    []worstCase // after the loss of a node
}

// New returns a plan. Its errors name the flags of maille bench plan.
func New(in Input) (*Plan, error) {
	if err := cmp.Or(checkUsers(in.Users), in.Assumptions.check(), in.Machine.check()); err != nil {
		return nil, err
	}
	if in.OneServer && len(in.Users) > 1 {
		return nil, errors.New("--one-server needs a single region, such as --users 300")
	}
	p := newPlanner(in)
	if total := sum(p.participants); total > maxParticipants {
		return nil, fmt.Errorf("the peak has %d participants, and a plan at most %d; plan several clusters", total, maxParticipants)
	}
	d := estimateDemand(&p.Assumptions, p.Machine, len(p.regions) > 1)
	if !p.OneServer {
		p.countNodes(d)
	} else if err := p.sizeServer(d); err != nil {
		return nil, err
	}
	if err := p.simulate(d); err != nil {
		return nil, err
	}
	return p.plan(), nil
}

// newPlanner sorts the regions, so that their order does not affect the plan.
func newPlanner(in Input) *planner {
	p, a := &planner{Input: in}, &in.Assumptions
	p.Users = slices.SortedFunc(slices.Values(in.Users), func(a, b Users) int { return cmp.Compare(a.Region, b.Region) })
	var names []string
	for _, u := range p.Users {
		names, p.participants = append(names, u.Region), append(p.participants, a.participants(u.Count))
	}
	p.regions = newRegions(names, a.rtt())
	for i, n := range p.participants {
		p.regions[i].jobCores = a.jobCores(n) / float64(max(n, 1))
	}
	return p
}

// spares returns the number of nodes that each region must be able to lose.
func (p *planner) spares() int {
	if p.OneServer {
		return 0
	}
	return int(p.Assumptions.SpareNodes)
}

func (p *planner) nodes() (n int) {
	for _, r := range p.regions {
		n += r.nodes
	}
	return n
}

// countNodes gives each region the nodes for its own participants. A region without users gets one, for a voter.
func (p *planner) countNodes(d demand) {
	a := &p.Assumptions
	for i, n := range p.participants {
		needed := policy.Utilisation(d.load(p.Machine, n, a.jobCores(n))) / (a.LoadPercent / 100)
		p.regions[i].nodes = max(ceil(min(needed, math.MaxInt16))+min(n, 1)*p.spares(), 1)
	}
	if p.spares() > 0 && len(p.regions) == 1 { // two regions have enough, since one of them has users
		p.regions[0].nodes = max(p.regions[0].nodes, quorumNodes)
	}
}

// sizeServer gives the only node the cores that it needs.
func (p *planner) sizeServer(d demand) error {
	a, n := &p.Assumptions, p.participants[0]
	load := d.load(p.Machine, n, a.jobCores(n))
	cores := ceil(load.CPU * p.Machine.Cores / (a.LoadPercent / 100))
	if mbit := ceil(max(load.BitsIn, load.BitsOut) / 1e6 / (a.LoadPercent / 100)); float64(mbit) > p.Machine.BandwidthMbit {
		return fmt.Errorf("one server needs %d Mbit/s; raise --bandwidth-mbit, or use --bitrates page or a lower --cameras-percent", mbit)
	}
	p.regions[0].nodes, p.Machine.Cores = 1, float64(max(cores, minCores))
	return nil
}

// simulate places the meetings, and adds nodes until no failure that the plan must survive leaves one full.
func (p *planner) simulate(d demand) error {
	jobCores := slices.MaxFunc(p.regions, func(a, b region) int { return cmp.Compare(a.jobCores, b.jobCores) }).jobCores
	participantShare := policy.Utilisation(d.load(p.Machine, sampleParticipants, sampleParticipants*jobCores)) / sampleParticipants
	meetings := p.Assumptions.peakMeetings(p.participants)
	for range maxRounds {
		if p.nodes() > gossip.MaxNodes {
			return fmt.Errorf("the plan needs more than the %d nodes of a cluster; raise --cores or --bandwidth-mbit, or plan several clusters", gossip.MaxNodes)
		}
		p.cluster = newCluster(p.regions, p.Machine, &p.Assumptions)
		p.cluster.batchSize = max(int(batchShare/participantShare), 1)
		p.meetings = p.cluster.open(meetings)
		p.worst = p.cluster.afterNodeLoss(p.meetings, p.spares())
		required := p.worst
		if p.spares() == 0 {
			required = make([]worstCase, len(p.regions))
			p.cluster.raise(required)
		}
		enough := true
		for i, w := range required {
			if w.utilisation >= policy.FullUtilisation && !p.OneServer {
				p.regions[i].nodes += 1 + p.regions[i].nodes/20
				enough = false
			}
		}
		if enough {
			return nil
		}
	}
	return errors.New("more nodes of this size do not help, because single meetings fill them; raise --cores or --bandwidth-mbit")
}

func sum(numbers []int) (total int) {
	for _, n := range numbers {
		total += n
	}
	return total
}
