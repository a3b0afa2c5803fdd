package speechqueue

import (
	"time"

	transcribepb "maille/proto/transcribe"
)

// downFailures is the number of consecutive failures at which the server is down for a room.
const downFailures = 2

// Room is one room's view of a speech server. Failures are counted by room, because a room can cause them, for example
// with a language that the model lacks. The zero value is ready to use, with one Queue.
type Room struct {
	requests int   // in progress, except a Passage
	failures int   // since the last success
	err      error // of the last failure; nil if failures is 0
	lastSent time.Time
	slowAt   time.Time // when an utterance last waited SlowAge for its subtitle
	revoked  bool
	skipped  bool // an utterance got no subtitle, and TakeSkipped has not reported that yet

	previewFailedAt time.Time
}

// Health returns the server's state for this room, and its last failure.
func (r *Room) Health(now time.Time) (transcribepb.Health_State, error) {
	switch {
	case r.failures >= downFailures:
		return transcribepb.Health_DOWN, r.err
	case now.Sub(r.slowAt) < lateAge: // long enough not to flap between sentences
		return transcribepb.Health_SLOW, r.err
	}
	return transcribepb.Health_RUNNING, r.err
}

// Revoke makes the room's utterances expire instead of being sent, because the room may no longer use this server.
func (r *Room) Revoke() { r.revoked = true }

// TakeSkipped reports whether an utterance has missed its subtitle since the previous call.
func (r *Room) TakeSkipped() bool {
	skipped := r.skipped
	r.skipped = false
	return skipped
}

// throttled limits a room for which the server is down to one request per minRetryDelay.
func (r *Room) throttled(now time.Time) bool {
	return r.failures >= downFailures && now.Sub(r.lastSent) < minRetryDelay
}
