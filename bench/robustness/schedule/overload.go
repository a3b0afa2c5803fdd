package schedule

import "time"

// FirstOverloadSeed is the first seed in which nodes are overloaded. Such runs take twice as long, because the incidents
// wait for the meeting to move.
const FirstOverloadSeed = 10_001

// moveTime is about how long after the start of an overload a node moves its meetings.
const moveTime = 16 * time.Second

// overload starves the first user's node, and often others. It returns a time close to the resulting move.
func (g *generator) overload(at time.Duration) time.Duration {
	step := Step{At: at, Op: Overload, Target: g.users[0], For: moveTime + g.between(-2000, 10_000)}
	g.add(step)
	switch g.rand.IntN(5) {
	case 0: // no node has capacity
		for i := range g.Nodes {
			step.Target = NodeName(i)
			g.add(step)
		}
	case 1: // two nodes compete for the others
		step.Target = g.users[1]
		g.add(step)
	case 2: // the overload follows the meeting
		step.At, step.For = at+moveTime+3*time.Second, moveTime+3*time.Second
		g.add(step)
	}
	return at + moveTime + g.between(-2000, 2000)
}
