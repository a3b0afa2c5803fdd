package rights

import (
	"fmt"
	"slices"
	"time"

	meetpb "maille/proto/meet"
)

// A Closing is a decision that makes a closed session: the lock, or one person's stay in the waiting room. A removal
// from there continues it, because the others are still deliberating.
type Closing struct {
	// ID names the decision and its start, so a host's consent covers no later one, whichever clock has dated it.
	ID string
	// EndedMs is 0 while the decision is in force.
	EndedMs int64
}

// Closings returns the latest Closing of each subject, given the removals by attendee.
func (c Controls) Closings(removals map[Attendee]*meetpb.Decision) (closings []Closing) {
	add := func(subject Attendee, d *meetpb.Decision) {
		starts := History(d)
		if len(starts) == 0 || !c.valid(d) {
			return
		}
		closing := Closing{ID: fmt.Sprint(subject, "@", starts[len(starts)-1])}
		if !d.On {
			closing.EndedMs = d.MadeMs
		}
		closings = append(closings, closing)
	}
	add("", c.Lock)
	for a, d := range removals {
		if d.Waiting || d.WasWaiting && d.MadeMs > c.FinishedMs {
			add(a, d)
		}
	}
	return closings
}

// StreamState says what a closed session means for the live outputs.
type StreamState struct {
	// Closed is true during a closed session. Paused is then true too, unless a host lets the outputs continue.
	Closed, Paused bool
	// Wait is for how long, at least, the outputs must stay paused.
	Wait time.Duration
}

// Stream takes a host's consent to continue, which may be nil. A pause outlasts its cause by delay.
func (c Controls) Stream(
	closings []Closing, consent *meetpb.Decision, delay time.Duration, now time.Time,
) (s StreamState) {
	for _, closing := range closings {
		endedMs := closing.EndedMs
		if c.InForce(consent) && slices.Contains(consent.Closings, closing.ID) {
			endedMs = consent.MadeMs
		}
		s.Closed = s.Closed || closing.EndedMs == 0
		if endedMs == 0 {
			s.Paused, s.Wait = true, delay
		}
		s.Wait = max(s.Wait, min(delay, time.UnixMilli(endedMs).Add(delay).Sub(now)))
	}
	return s
}
