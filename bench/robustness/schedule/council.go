package schedule

import "time"

// FirstCouncilSeed is the first seed of the meeting service in which Host opens groups and a vote, and records nothing.
const FirstCouncilSeed = 45_001

// Actions in those seeds.
const (
	OpenGroups  Op = "open-groups"
	SendToGroup Op = "send-to-group" // the user Target
	CloseGroups Op = "close-groups"
	OpenVote    Op = "open-vote" // Arg is its kind
	Vote        Op = "vote"      // the user Target casts a ballot, as a tab does that knows of no other
	CloseVote   Op = "close-vote"
	CancelVote  Op = "cancel-vote"
)

var councilActions = []Op{HostMute, HostMute, Remove, Lock}

// HoldsCouncil reports whether the meeting has groups and a vote.
func (s Schedule) HoldsCouncil() bool { return s.UsesService() && s.Seed >= FirstCouncilSeed }

// council spreads the groups and the vote over the incidents.
func (g *generator) council(from, until time.Duration) {
	after := func(at time.Duration) time.Duration { return at + g.between(0, int((until-at).Milliseconds())+2000) }
	opened := from + g.between(-500, 2000)
	g.add(Step{At: opened, Op: OpenGroups})
	g.add(Step{At: after(min(opened, until)), Op: SendToGroup, Target: pick(g, g.users...)})
	if g.oneIn(2) {
		g.add(Step{At: after(until), Op: CloseGroups})
	}
	g.add(Step{At: from - time.Second, Op: OpenVote, Arg: pick(g, "secret", "secret", "roll_call")})
	for _, user := range g.users {
		first := after(from)
		g.add(Step{At: first, Op: Vote, Target: user})
		g.add(Step{At: pick(g, first+time.Millisecond, after(from)), Op: Vote, Target: user})
	}
	if g.oneIn(2) {
		g.add(Step{At: after(from), Op: CloseVote})
	}
	if g.oneIn(4) {
		g.add(Step{At: after(from), Op: CancelVote})
	}
}
