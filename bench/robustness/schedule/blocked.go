package schedule

import "time"

// FirstBlockedSeed is the first seed in which clients cannot reach a node's media. These seeds have no overload.
const FirstBlockedSeed = 20_001

// block closes one node's media ports, before the meeting or during it, for long enough that every client must have left
// the node. It returns a time at which clients are still falling back.
func (g *generator) block(at time.Duration) time.Duration {
	step := Step{At: at, Op: BlockMedia, Target: pick(g, g.users[0], g.users[0], g.node()), For: g.between(60_000, 75_000)}
	if g.oneIn(3) {
		step.At, step.Target = 0, g.node()
	}
	g.add(step)
	return at + g.between(0, 35_000)
}
