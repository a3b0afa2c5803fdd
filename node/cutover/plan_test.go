package cutover

import (
	"testing"
	"time"

	cutoverpb "maille/proto/cutover"
)

// sweeps applies the plans of a leader.
type sweeps struct {
	planner
	now           time.Time
	assignments   map[string]*cutoverpb.Assignment
	here, livekit map[string]bool
	silent        []string
}

func newSweeps(rooms map[string]side) *sweeps {
	s := &sweeps{now: time.UnixMilli(1e9), assignments: map[string]*cutoverpb.Assignment{}, here: map[string]bool{}, livekit: map[string]bool{}}
	for room, on := range rooms {
		s.assign(room, on)
	}
	return s
}

func (s *sweeps) assign(room string, on side) {
	s.assignments[room] = &cutoverpb.Assignment{Side: on, CreatedMs: s.now.UnixMilli()}
}

func (s *sweeps) run(d time.Duration) {
	for range d / sweepInterval {
		s.now = s.now.Add(sweepInterval)
		c := census{started: s.now, clock: s.now, silent: s.silent, inUse: map[side]map[string]bool{mailleSide: s.here, livekitSide: s.livekit}}
		for _, change := range s.plan(s.assignments, c) {
			if s.assignments[change.room] = change.next; change.next == nil {
				delete(s.assignments, change.room)
			}
		}
	}
}

func (s *sweeps) expect(t *testing.T, when string, want map[string]side) {
	t.Helper()
	for room, on := range want {
		if got := s.assignments[room].GetSide(); got != on {
			t.Errorf("%s: %s is on %v, want %v", when, room, got, on)
		}
	}
}

// untilRelease is one sweep that marks, one that sees the mark, and the delay.
const untilRelease = 2*sweepInterval + releaseDelay

func TestNameIsReleasedOnlyAfterTheDelay(t *testing.T) {
	all := map[string]side{"ours": mailleSide, "theirs": livekitSide, "running": livekitSide}
	s := newSweeps(all)
	s.livekit["running"] = true
	s.run(untilRelease - sweepInterval)
	s.expect(t, "before the delay", all)
	s.run(sweepInterval)
	s.expect(t, "after the delay", map[string]side{"ours": noSide, "theirs": noSide, "running": livekitSide})
}

func TestDelayStartsAgain(t *testing.T) {
	for name, interrupt := range map[string]func(*sweeps){
		"the room appears":        func(s *sweeps) { s.livekit["a"] = true },
		"LiveKit does not answer": func(s *sweeps) { s.livekit = nil },
		"a request has passed":    func(s *sweeps) { s.assign("a", livekitSide) },
		"another leader's mark":   func(s *sweeps) { s.assignments["a"].ReleasingMs++ },
		"a new leader":            func(s *sweeps) { s.planner = planner{} },
	} {
		s := newSweeps(map[string]side{"a": livekitSide})
		s.run(untilRelease - sweepInterval)
		interrupt(s)
		s.run(sweepInterval)
		s.livekit = map[string]bool{}
		s.run(releaseDelay - sweepInterval)
		s.expect(t, name, map[string]side{"a": livekitSide})
		s.run(untilRelease)
		s.expect(t, name+", later", map[string]side{"a": noSide})
	}
}

func TestSilentNodeHoldsTheNamesThatItMayServe(t *testing.T) {
	s := newSweeps(map[string]side{"before": mailleSide, "theirs": livekitSide})
	s.silent = []string{"brest"}
	s.run(holdMargin + 2*sweepInterval)
	s.assign("after", mailleSide)
	s.run(time.Hour)
	s.expect(t, "while it is silent", map[string]side{"before": mailleSide, "theirs": noSide, "after": noSide})
	if s.assignments["before"].GetReleasingMs() != 0 {
		t.Error("a held name is marked")
	}
	s.silent = nil
	s.run(untilRelease)
	s.expect(t, "after its return", map[string]side{"before": noSide})
}

func TestRunningRoomsAreAdopted(t *testing.T) {
	s := newSweeps(map[string]side{"assigned": mailleSide})
	s.here = map[string]bool{"ours": true, "both": true}
	s.livekit = map[string]bool{"theirs": true, "both": true, "assigned": true, "": true}
	s.run(sweepInterval)
	s.expect(t, "adopted", map[string]side{"ours": mailleSide, "theirs": livekitSide, "both": mailleSide, "assigned": mailleSide, "": noSide})
}
