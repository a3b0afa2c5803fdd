package history

import "slices"

const (
	// askedToMove is the Reason of the Interrupted event that starts a migration.
	askedToMove = "leave MIGRATION RESUME"
	// minOverloadTime is the shortest overload that may cause a move: eight load reports.
	minOverloadTime = 14 * Second
	// maxMoveSilence is how long a speaker may stay inaudible. Pages send two packets a second, and each end of a stream
	// can miss one while it moves.
	maxMoveSilence = Second
)

func (c *checker) checkOverload() {
	if !c.has(Fault, func(f Event) bool { return f.Name == Overloaded }) {
		return
	}
	c.checkMoves()
	c.checkSessionsContinue()
	c.checkAudioContinues()
}

// otherFaults counts the faults that have started by the given time and can interrupt a session themselves.
func (c *checker) otherFaults(by Time) (n int) {
	for _, f := range c.events[Fault] {
		if f.Name != Overloaded && f.Name != Skewed && (f.At <= by || f.Name == Stopping) { // a stop drains before its At
			n++
		}
	}
	return n
}

func (c *checker) overloaded(node string, from, to Time) bool {
	return c.has(Fault, func(f Event) bool { return f.Name == Overloaded && f.Node == node && f.At <= from && to <= f.Until })
}

// checkMoves checks that a session moves only after a lasting overload, to a healthy node, and once, because a run is
// shorter than the rest between two moves. Each other fault can add a move.
func (c *checker) checkMoves() {
	moves := make(map[string]int) // by sid
	for _, e := range c.events[Interrupted] {
		if e.Reason != askedToMove {
			continue
		}
		others, lasted := c.otherFaults(e.At), c.overloaded(e.Node, e.At-minOverloadTime, e.At-minOverloadTime)
		if lasted {
			c.Counts["overload: sessions moved"]++
		}
		back := c.first(Resumed, func(r Event) bool { return r.Sid == e.Sid && r.At >= e.At })
		switch moves[e.Sid]++; {
		case moves[e.Sid] > 1+others:
			c.violated(Overload, "%s was moved %d times by %d", e.Page, moves[e.Sid], e.At)
		case others > 0:
		case !lasted:
			c.violated(Overload, "%s was moved at %d, before %s had a lasting overload", e.Page, e.At, e.Node)
		case c.otherFaults(back.At) > 0: // the destination may have failed in the meantime
		case c.overloaded(back.Node, e.At-minOverloadTime/2, e.At):
			c.violated(Overload, "%s was moved at %d to %s, which was overloaded too", e.Page, e.At, back.Node)
		}
	}
}

// checkSessionsContinue checks that overload alone makes no page start a new session. checkRecovery covers closed pages.
func (c *checker) checkSessionsContinue() {
	for _, j := range c.events[Joined] {
		ended := c.first(Ended, ofSession(j.Sid))
		switch {
		case ended.At == c.first(Closed, ofPage(j.Page)).At:
			c.Counts["overload: sessions kept"]++
		case c.otherFaults(ended.At) > 0:
		case c.has(Call, func(call Event) bool {
			return call.Name == "DeleteRoom" || call.Identity == j.Identity && (call.Name == "MoveParticipant" || call.Name == "RemoveParticipant")
		}):
		case c.has(Opened, func(o Event) bool { return o.Identity == j.Identity && o.Page > j.Page }):
		default:
			c.violated(Overload, "%s lost its session at %d", j.Page, ended.At)
		}
	}
}

// checkAudioContinues checks that, until another fault starts, a page keeps hearing the live tracks that it has heard.
func (c *checker) checkAudioContinues() {
	samples := make(map[Time][]Event)
	for _, s := range c.events[Sampled] {
		samples[s.At] = append(samples[s.At], s)
	}
	heardAt := make(map[[2]string]Time) // by the sids of the listener and the track
	for _, listener := range c.events[Sampled] {
		if c.otherFaults(listener.At) > 0 {
			return
		}
		for _, speaker := range samples[listener.At] {
			stream := [2]string{listener.Sid, speaker.Track}
			switch last, heard := heardAt[stream]; {
			case speaker.RoomSid != listener.RoomSid || !speaker.self().live():
				delete(heardAt, stream)
			case slices.Contains(listener.Hears, speaker.Identity):
				heardAt[stream] = listener.At
				c.Counts["overload: audio samples"]++
			case heard && listener.At-last > maxMoveSilence:
				c.violated(Overload, "%s did not hear %s from %d to %d", listener.Page, speaker.Page, last, listener.At)
			}
		}
	}
}
