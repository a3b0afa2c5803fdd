package schedule

import "time"

// FirstDegradedSeed is the first seed in which something fails by halves: it keeps running, but not for everyone.
const FirstDegradedSeed = 50_001

// Faults of the path between the nodes Target and Arg, for the step's duration.
const (
	DropFlow  Op = "drop-flow"  // drops UDP between the two link ports
	CutPath   Op = "cut-path"   // drops everything
	CutOneWay Op = "cut-return" // drops everything that Target sends to Arg
	LossyPath Op = "lossy-path" // drops a quarter of the UDP packets
	FlapPath  Op = "flap-path"  // drops everything for two seconds in every eight
)

// Faults of the node Target. Each is observed for the step's duration.
const (
	LoseUDP    Op = "lose-udp"    // to and from all other nodes
	PauseDisk  Op = "pause-disk"  // Raft's writes take until 7 s after the start
	SlowClock  Op = "slow-clock"  // by two minutes, throughout the run
	CloseMedia Op = "close-media" // like BlockMedia, under connected clients
	NoFault    Op = "no-fault"    // only observes
)

var degradations = []Op{DropFlow, CutPath, CutOneWay, LossyPath, FlapPath, LoseUDP, PauseDisk, SlowClock, CloseMedia}

// degraded returns a meeting on two nodes of three or of six, with one fault. Meanwhile the backend acts on the
// participants, and another participant joins.
func (g *generator) degraded() Schedule {
	const start, length = 5 * time.Second, 32 * time.Second
	g.Nodes, g.Quiet = pick(g, 3, 3, 6), 3*time.Second
	g.Latency = pick[time.Duration](g, 5, 10, 20) * time.Millisecond
	fault := Step{At: start + g.between(0, 2000), Op: degradations[g.Seed%uint64(len(degradations))], For: length}
	order := g.rand.Perm(len(Regions))
	here, there := Regions[order[0]], Regions[order[1]]
	// A node is only blamed for its media ports by clients in three networks.
	neighbours := pick(g, 1, 2)
	if fault.Op == CloseMedia {
		neighbours = 3
	}
	g.users = users[:neighbours+1]
	for i, user := range g.users {
		region := here
		if i == neighbours {
			region = there
		}
		g.add(Step{At: time.Duration(i) * 300 * time.Millisecond, Op: Join, Target: user, Arg: region})
		g.add(Step{At: g.between(1500, 2500), Op: Publish, Target: user})
	}
	fault.Target, fault.Arg = g.users[0], g.users[neighbours]
	switch fault.Op {
	case SlowClock: // it is set before anybody has a node
		fault.Target = NodeName(order[0])
	case PauseDisk:
		fault.Target = pick(g, Leader, fault.Target)
	}
	g.add(fault)
	late := Step{At: fault.At + g.between(0, 15_000), Op: Join, Target: users[len(users)-1], Arg: pick(g, Regions...)}
	if fault.Op == CloseMedia { // the seeds from FirstBlockedSeed cover joins before the node has been marked
		late.At += 7 * time.Second
	}
	g.add(late)
	g.add(Step{At: late.At + 2*time.Second, Op: Publish, Target: late.Target})
	g.add(Step{At: fault.At - time.Second, Op: Chat, Target: pick(g, g.users...), For: 6 * time.Second})
	for i := range 4 {
		call := Step{
			At: fault.At + g.between(-500, 20_000), Op: pick(g, SetRole, SendData),
			Target: pick(g, g.users...),
		}
		if i == 0 {
			call.Op, call.At = HostMute, call.At+10*time.Second
		}
		g.add(call)
	}
	g.cameras(fault.At)
	return g.sorted()
}
