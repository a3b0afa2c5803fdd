package cutover

import (
	"maps"
	"slices"
	"time"

	cutoverpb "maille/proto/cutover"
)

const (
	// releaseDelay is how long a marked assignment is kept. The margin is for a side that is still opening the room.
	releaseDelay = currentTimeout + decideTimeout + forwardTimeout + 12*time.Second
	// openingTime is how long a new assignment is left unmarked, which saves two writes while its room opens.
	openingTime = 10 * time.Second
	// holdMargin exceeds trustMargin by the clock error that nodes may have.
	holdMargin = trustMargin + 20*time.Second
)

// census is what the leader has found on both sides.
type census struct {
	// started is when the census began, after the assignments were read. clock is the cluster's time at that moment.
	started, clock time.Time
	// inUse holds the names that each side uses. LiveKit's set is nil if it has not answered.
	inUse map[side]map[string]bool
	// silent lists the nodes that have not answered, or are not current.
	silent []string
}

// change replaces the assignment of a room, unless it no longer equals old. nil stands for no assignment.
type change struct {
	room      string
	old, next *cutoverpb.Assignment
}

// planner decides which assignments to create, mark and release. The zero value is ready, and delays every release.
type planner struct {
	absent map[string]absence   // by room
	silent map[string]time.Time // by node, since when on the cluster's clock
}

// absence says since when every census has missed the room of a marked assignment.
type absence struct {
	mark  int64 // Assignment.ReleasingMs
	since time.Time
}

// plan returns the changes that follow from a census. Releases and corrections come before new assignments.
func (p *planner) plan(assignments map[string]*cutoverpb.Assignment, c census) (changes []change) {
	heldUntil, absent := p.hold(c), make(map[string]absence)
	for _, room := range slices.Sorted(maps.Keys(assignments)) {
		a := assignments[room]
		mark := func(ms int64) {
			changes = append(changes, change{room, a, &cutoverpb.Assignment{Side: a.Side, CreatedMs: a.CreatedMs, ReleasingMs: ms}})
		}
		switch seen := p.absent[room]; {
		case c.inUse[a.Side][room]:
			if a.ReleasingMs != 0 {
				mark(0)
			}
		case c.inUse[a.Side] == nil, a.Side == mailleSide && a.CreatedMs <= heldUntil: // the room may exist
		case a.ReleasingMs == 0:
			if a.CreatedMs <= c.clock.Add(-openingTime).UnixMilli() {
				mark(c.clock.UnixMilli())
			}
		case seen.mark != a.ReleasingMs:
			absent[room] = absence{a.ReleasingMs, c.started}
		default:
			if absent[room] = seen; c.started.Sub(seen.since) >= releaseDelay {
				changes = append(changes, change{room, a, nil})
			}
		}
	}
	p.absent = absent

	// A room without an assignment is older than the cutover, or was opened by LiveKit's own services.
	for _, s := range []side{mailleSide, livekitSide} {
		for _, room := range slices.Sorted(maps.Keys(c.inUse[s])) {
			if assignments[room] == nil && assignable(room) && (s == mailleSide || !c.inUse[mailleSide][room]) {
				changes = append(changes, change{room, nil, &cutoverpb.Assignment{Side: s, CreatedMs: c.clock.UnixMilli()}})
			}
		}
	}
	return changes
}

// hold returns the creation time, in Unix milliseconds, up to which a silent node may know an assignment. It is 0 if all
// nodes have answered.
func (p *planner) hold(c census) (until int64) {
	silent := make(map[string]time.Time)
	for _, node := range c.silent {
		since, ok := p.silent[node]
		if !ok {
			since = c.clock
		}
		silent[node], until = since, max(until, since.Add(holdMargin).UnixMilli())
	}
	p.silent = silent
	return until
}
