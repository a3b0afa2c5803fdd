package schedule

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"maille/bench/robustness/history"
)

// Regions are assigned to the nodes in turn.
var Regions = []string{"paris", "lyon", "brest"}

// NodeName returns the name of a node, counting from 0.
func NodeName(i int) string { return fmt.Sprint("n", i+1) }

// An entry that appears twice is twice as likely.
var (
	users        = []string{"ann", "bob", "cleo", "dan", "eve"}
	clusterSizes = []int{3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 4, 4, 4, 4, 5, 6}
	actions      = []Op{Join, Reload, Reload, Leave, Vanish, Publish, Unpublish, Mute, Unmute}
	calls        = []Op{HostMute, HostMute, HostMute, SetRole, SetRole, SetRole, SetMetadata, Demote, Move, Remove, SendData, SendData, RoomMetadata, ClaimPIN}
	clientFaults = []Op{CutSocket, CutSocket, StallSocket, StallSocket, Offline}
	nodeFaults   = []Op{Kill, Kill, Kill, PowerOff, PowerOff, Freeze, Freeze, Drain, Drain, Drain, Stop, Partition, Partition, OneWay, OneWay, LoseQuorum}
)

type generator struct {
	Schedule
	rand          *rand.Rand
	users         []string // those who join at the start
	regions       []string // where users join
	calls, faults []Op     // what incidents consist of
	// singleFault leaves the faults out of incidents, so that nothing excuses an interruption.
	singleFault bool
}

func pick[T any](g *generator, from ...T) T { return from[g.rand.IntN(len(from))] }

func (g *generator) oneIn(n int) bool { return g.rand.IntN(n) == 0 }

// between returns a multiple of 10 ms in a range that is given in milliseconds.
func (g *generator) between(low, high int) time.Duration {
	return time.Duration((low+g.rand.IntN(high-low))/10*10) * time.Millisecond
}

func (g *generator) add(s Step) { g.Steps = append(g.Steps, s) }

func (g *generator) node() string { return NodeName(g.rand.IntN(g.Nodes)) }

// Generate returns the schedule of a seed: a meeting starts, and then suffers one to three incidents in close succession.
func Generate(seed uint64) Schedule {
	g := &generator{rand: rand.New(rand.NewPCG(seed, 0)), calls: calls, faults: nodeFaults}
	g.Seed, g.Nodes = seed, pick(g, clusterSizes...)
	if g.OpensFiles() {
		return g.recorded()
	}
	if seed >= FirstDegradedSeed {
		return g.degraded()
	}
	if g.UsesService() {
		g.Nodes = pick(g, 1, 3, 3)
	}
	g.Latency = pick[time.Duration](g, 5, 10, 30) * time.Millisecond
	g.Quiet = 3 * time.Second
	if g.oneIn(8) { // long enough for the timeouts that report a missing participant
		g.Quiet = 30 * time.Second
	}
	g.users, g.regions = users[:3+g.rand.IntN(2)], Regions
	if g.oneIn(2) { // the meeting is on one node
		g.regions = []string{pick(g, Regions...)}
	}
	if g.oneIn(4) {
		g.add(Step{Op: Skew, Target: g.node(), For: g.between(-int(history.MaxSkew), int(history.MaxSkew))})
	}
	for _, user := range g.users {
		g.add(Step{At: g.between(0, 500), Op: Join, Target: user, Arg: pick(g, g.regions...)})
		if !g.oneIn(4) {
			g.add(Step{At: g.between(900, 1500), Op: Publish, Target: user})
		}
	}
	at := g.resize(3 * time.Second)
	switch {
	case g.UsesService():
		at = g.service(at)
	case g.Learns():
		at = g.learn(at)
	case seed >= FirstBlockedSeed:
		at, g.singleFault = g.block(at), g.oneIn(2)
	case seed >= FirstOverloadSeed:
		at, g.singleFault = g.overload(at), g.oneIn(2)
	}
	first := at
	for range 1 + g.rand.IntN(3) {
		g.incident(at)
		at += g.between(100, 5000)
	}
	for _, user := range g.users[:2] {
		if g.Nodes > 1 { // the delivery guarantee needs a standby
			g.add(Step{At: g.between(1000, 2000), Op: Chat, Target: user, For: at + 2*time.Second})
		}
	}
	g.cameras(at)
	switch {
	case g.HoldsCouncil():
		g.council(first-time.Second, at)
	case g.UsesService():
		g.hosting(first-time.Second, at)
	}
	if g.UsesService() {
		g.hybrid(first-time.Second, at)
		g.lockDuringFailover(first)
	}
	return g.sorted()
}

func (g *generator) sorted() Schedule {
	slices.SortStableFunc(g.Steps, func(a, b Step) int { return cmp.Compare(a.At, b.At) })
	return g.Schedule
}

// cameras turns most cameras on at the start, and toggles some before the given time.
func (g *generator) cameras(until time.Duration) {
	for _, user := range g.users {
		if !g.oneIn(3) {
			g.add(Step{At: g.between(900, 2000), Op: Camera, Target: user})
		}
		if g.oneIn(3) {
			g.add(Step{At: g.between(2000, int(until.Milliseconds())), Op: Camera, Target: user})
		}
	}
}

// resize adds and removes nodes, and returns when the incidents can start.
func (g *generator) resize(at time.Duration) time.Duration {
	if g.Nodes == 6 {
		for _, i := range g.rand.Perm(g.Nodes)[:3] {
			g.add(Step{At: at + g.between(0, 100), Op: RemoveNode, Target: NodeName(i)})
		}
		return at + 12*time.Second // a fault during the handover of three votes could cost the quorum for good
	}
	added := g.oneIn(10) && g.Nodes > 1
	if added {
		g.add(Step{At: at + g.between(-2000, 3000), Op: AddNode})
	}
	if (added || g.Nodes > 3) && g.oneIn(3) {
		g.add(Step{At: at + g.between(0, 6000), Op: RemoveNode, Target: pick(g, Leader, g.users[0], g.node())})
	}
	return at
}

// incident adds a node fault, surrounded by actions and calls. Most concern one user, because that is where they interact.
func (g *generator) incident(at time.Duration) {
	victim := pick(g, g.users...)
	fault := Step{At: at, Op: pick(g, g.faults...), Target: pick(g, victim, victim, victim, Leader, g.node()), For: g.between(500, 8000)}
	if g.oneIn(10) { // longer than the timeouts of sessions and TCP
		fault.For = g.between(15_000, 25_000)
	}
	if fault.Op == OneWay {
		if fault.Arg = g.node(); g.oneIn(2) {
			fault.Target, fault.Arg = fault.Arg, fault.Target
		}
	}
	if !g.singleFault {
		g.add(fault)
	}
	if !g.singleFault && g.oneIn(2) {
		g.add(Step{At: at + g.between(-2000, 500), Op: pick(g, clientFaults...), Target: victim, For: g.between(0, 4000)})
	}
	near := func() time.Duration {
		return at + pick(g, g.between(-1500, 0), g.between(-200, 400), g.between(0, 5000))
	}
	for range 1 + g.rand.IntN(4) {
		call := Step{At: near(), Op: pick(g, g.calls...), Target: pick(g, victim, victim, pick(g, g.users...))}
		if call.Op == SetMetadata || call.Op == RoomMetadata || call.Op == SetRole && g.oneIn(2) {
			call.Arg = fmt.Sprint("v", len(g.Steps))
		}
		g.add(call)
	}
	for range g.rand.IntN(4) {
		action := Step{At: near(), Op: pick(g, actions...), Target: pick(g, users...)}
		if action.Op == Join || action.Op == Reload {
			action.Arg = pick(g, g.regions...)
		}
		g.add(action)
	}
	if g.oneIn(14) && !g.UsesService() {
		g.add(Step{At: near(), Op: DeleteRoom, Target: users[len(users)-1], Arg: pick(g, Regions...)})
	}
	if g.oneIn(20) && !g.UsesService() {
		g.add(Step{At: near(), Op: RevokeKey})
	}
}
