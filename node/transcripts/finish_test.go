package transcripts

import (
	"testing"
	"time"

	transcribepb "maille/proto/transcribe"
)

var epoch = time.Unix(1e9, 0)

// A room can stay open and silent for longer than a job is kept. Its transcript must still be written.
func TestJournalExpiresFromTheEndOfItsTranscript(t *testing.T) {
	d := newDraft()
	d.Add(&transcribepb.Batch{Header: &transcribepb.Header{UpdatedMs: epoch.UnixMilli()}})
	now := epoch.Add(2 * jobKind.Life)
	for seenRunning, want := range map[time.Duration]bool{time.Second: true, confirmationDelay: false} {
		r := &Journal{draft: d}
		r.running.observe(true, now.Add(-seenRunning))
		r.running.observe(true, now)
		r.running.observe(false, now)
		if got := r.expired(now); got != want || !r.expired(now.Add(jobKind.Life+time.Second)) {
			t.Errorf("seen running for %v: expired %t, want %t, and true a week later", seenRunning, got, want)
		}
	}
}
