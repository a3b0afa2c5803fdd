package transcribe

import (
	"errors"
	"time"
)

// The speech engine makes the subtitles of a long utterance from short windows. If the utterance is stored, it then
// stays in the queue for a second pass over all its audio, which makes fewer errors and finds the speakers. That pass
// runs in the engine's background lane, like the rest of a transcript's backlog.

// errSecondPass is the outcome of a request that has completed the subtitles of such an utterance.
var errSecondPass = errors.New("the transcript needs a second pass")

// nextBackground returns the oldest utterance of the backlog if the background lane is free, or nil.
func (q *queue) nextBackground(now time.Time) batch {
	if !q.hasBackground || q.backgroundBusy {
		return nil
	}
	for _, u := range q.utterances {
		if u.late(now) && q.ready(&u.ticket, now) {
			u.attempts++
			u.sending, u.live, u.background, u.lane.lastSent, q.backgroundBusy = true, false, true, now, true
			return batch{u}
		}
	}
	return nil
}
