package liveness

import "time"

// stallTimeout is how long media may take to connect before the attempt counts as stalled. It allows for a TURN
// connection over TLS, and lets the other nodes know before a client with a 5 s timeout retries.
const stallTimeout = 4 * time.Second

// Attempt follows a client's attempts to connect its media: after a join, a takeover or an ICE restart.
type Attempt struct {
	// Stalled remains set until the media connects.
	Stalled bool
	since   time.Time // zero unless the client is trying
}

// Update takes the current state of the transport, and reports whether Stalled has changed.
func (a *Attempt) Update(now time.Time, trying, connected bool) (changed bool) {
	before := a.Stalled
	switch {
	case connected:
		*a = Attempt{}
	case !trying:
		a.since = time.Time{}
	case a.since.IsZero():
		a.since = now
	case now.Sub(a.since) >= stallTimeout:
		a.Stalled = true
	}
	return a.Stalled != before
}
