package schedule

import "time"

// FirstLearningSeed is the first seed in which clients request no region, so the nodes learn it.
const FirstLearningSeed = 30_001

// Learns reports whether region learning is on. The users of one region then share a network.
func (s Schedule) Learns() bool { return s.Seed >= FirstLearningSeed && s.Seed < FirstServiceSeed }

// learn puts the regions far enough apart for participants to be moved, and adds the joins that explore them. It returns a
// time at which those joins and the moves are under way.
func (g *generator) learn(at time.Duration) time.Duration {
	g.Latency = 40 * time.Millisecond
	for _, user := range g.users[1:] {
		g.add(Step{At: at + g.between(3000, 15_000), Op: Reload, Target: user, Arg: pick(g, g.regions...)})
	}
	return at + g.between(2000, 15_000)
}
