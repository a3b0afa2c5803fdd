package schedule

import (
	"fmt"
	"time"
)

// Actions in all seeds of the meeting service.
const (
	SitAtTable        Op = "sit-at-table" // the user Target becomes a companion
	AcceptGroup       Op = "accept-group" // they accept their invitation, if they have one
	Rename            Op = "rename"       // they append Arg to their name
	AllowPrivateChat  Op = "allow-private-chat"
	ForbidPrivateChat Op = "forbid-private-chat"
)

// hybrid spreads these actions over the incidents. Half of the companions sit down before the groups open.
func (g *generator) hybrid(from, until time.Duration) {
	after := func(at time.Duration) time.Duration { return at + g.between(0, int((until-at).Milliseconds())+2000) }
	companion := pick(g, g.users...)
	g.add(Step{At: pick(g, from-time.Second, after(from)), Op: SitAtTable, Target: companion})
	if g.HoldsCouncil() && g.oneIn(2) {
		g.add(Step{At: after(from), Op: AcceptGroup, Target: companion})
	}
	for i := range 2 {
		g.add(Step{At: after(from), Op: Rename, Target: pick(g, g.users[1:]...), Arg: fmt.Sprint("v", i)})
	}
	forbidden := after(from)
	g.add(Step{At: forbidden, Op: ForbidPrivateChat})
	if g.oneIn(2) {
		g.add(Step{At: after(forbidden), Op: AllowPrivateChat})
	}
}
