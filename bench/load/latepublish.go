package load

import (
	"sync/atomic"
	"time"

	"maille/bench/load/ledger"
	"maille/bench/load/script"
)

// lagLimit is how long a speaker waits for its publication, in slots. After that, its word would be lost in any case.
const lagLimit = int64(ledger.TurnStartDeadline / script.SlotLength)

// latePublication is the state of a microphone that is published when its first turn starts. The zero value is for a
// track that is published on joining.
type latePublication struct {
	withheld atomic.Bool // the first turn has not started
	// The sender's goroutine owns the other fields.
	pending bool  // the server has not accepted the track yet
	lag     int64 // the slots by which the current turn has waited for that
}

// scriptSlot returns the slot of the script that a microphone has reached. A turn waits for the publication, like a
// user who watches the microphone button, but never for a subscriber.
func (s *source) scriptSlot(slot int64) int64 {
	late := &s.late
	if !late.pending && late.lag == 0 {
		return slot
	}
	slot -= late.lag
	late.pending = late.pending && s.out.Load() == nil
	switch _, open := s.room.script.MicrophoneOpen(s.member, time.Duration(slot)*script.SlotLength); {
	case !open:
		late.lag = 0
	case late.pending && late.lag < lagLimit:
		late.withheld.Store(false)
		late.lag++
	}
	return slot
}

// needsPublishing reports whether a source should be published, but is not.
func (s *source) needsPublishing() bool { return !s.late.withheld.Load() && s.out.Load() == nil }
