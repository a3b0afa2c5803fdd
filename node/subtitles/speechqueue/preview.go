package speechqueue

import "time"

const (
	// The first preview is due at firstPreview of audio, so that a short answer takes one request.
	firstPreview    = 2400 * time.Millisecond
	previewInterval = 800 * time.Millisecond
	// A request that takes its SpareTime stops previews for previewBackoff, because they would delay whole utterances.
	// A failed preview stops those of its room.
	previewBackoff = 30 * time.Second
)

// PreviewIsDue reports whether an utterance whose audio has grown from before to after needs a call of Ticket.Grow.
func PreviewIsDue(before, after time.Duration) bool {
	return after >= firstPreview && after/previewInterval > before/previewInterval
}

// SpareTime returns the maximum time that a server with spare capacity takes for this much audio. It needs no lock.
func (q *Queue) SpareTime(audio time.Duration) time.Duration {
	return q.server.Allowance + max(slowRequest, audio/2)
}

// nextPreview returns the ticket that has waited longest for a preview, or nil.
func (q *Queue) nextPreview(now time.Time) (best *Ticket) {
	if !q.server.Previews || !q.hasSpareCapacity() || now.Sub(q.slowAt) < previewBackoff {
		return nil
	}
	held := make(map[string]bool) // by track: its previous utterance must get its subtitle first
	for _, t := range q.tickets {
		if !held[t.Track] && q.wantsPreview(t, now) && (best == nil || t.previewedAt.Before(best.previewedAt)) {
			best = t
		}
		held[t.Track] = t.timely(now)
	}
	return best
}

// wantsPreview reports whether a ticket itself can be previewed, whatever the others do.
func (q *Queue) wantsPreview(t *Ticket, now time.Time) bool {
	working := t.Room.failures == 0 && now.Sub(t.Room.previewFailedAt) >= previewBackoff
	due := t.previewDue && now.Sub(t.previewedAt) >= q.server.PreviewSpacing
	return working && due && t.speaking() && t.waiting()
}
