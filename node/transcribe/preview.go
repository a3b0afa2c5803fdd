package transcribe

import (
	"context"
	"time"

	"maille/relay/fault"
)

// A server that does not stream gets previews: requests for the part of an utterance that has been spoken so far. They only
// feed subtitles, and only use spare capacity. The transcript gets the text of the whole utterance, and any sentence
// that only the subtitles have.

const (
	// The first preview is due at firstPreview of audio, so that a short answer takes one request.
	firstPreview    = 2400 * time.Millisecond
	previewInterval = 800 * time.Millisecond
	// A request that takes its spareTime stops previews for previewBackoff, because they would delay whole utterances.
	previewBackoff = 30 * time.Second
)

// spareTime is how long a server with spare capacity takes at most for this much audio.
func (p *pace) spareTime(audio time.Duration) time.Duration {
	return p.allowance + max(slowRequest, audio/2)
}

// previewIsDue reports whether an utterance has grown enough for another preview.
func previewIsDue(before, after time.Duration) bool {
	return after >= firstPreview && after/previewInterval > before/previewInterval
}

// nextPreview returns the utterance to preview now, or nil. Previews get at most half of the requests.
func (q *queue) nextPreview(now time.Time) (best *utterance) {
	if !q.previews || 2*q.requests >= q.window() || now.Sub(q.slowAt) < previewBackoff {
		return nil
	}
	busy := make(map[string]bool)
	for _, u := range q.utterances {
		working := u.lane.failures == 0 && now.Sub(u.lane.previewFailedAt) >= previewBackoff
		due := u.previewDue && u.ended.IsZero() && !u.sending && !busy[u.track] &&
			now.Sub(u.previewedAt) >= q.previewSpacing
		if working && due && (best == nil || u.previewedAt.Before(best.previewedAt)) {
			best = u
		}
		busy[u.track] = !u.late(now)
	}
	if best != nil {
		best.previewDue, best.previewedAt, best.live = false, now, true
		q.begin(&best.ticket, now)
	}
	return best
}

func (q *queue) previewDone(u *utterance, err error, now time.Time) {
	if q.finish(&u.ticket, now); err != nil {
		u.lane.previewFailedAt = now
	}
}

func (r *recognizer) grown(u *utterance) {
	r.update(func() { u.previewDue, u.length = true, u.duration() })
}

func (r *recognizer) preview(u *utterance) {
	err := fault.ErrPanic
	defer r.update(func() { r.queue.previewDone(u, err, time.Now()) })
	err = r.sendPreview(u)
}

func (r *recognizer) sendPreview(u *utterance) error {
	pcm, length := u.ownSpeech(), u.duration()
	if pcm == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.service.ctx, r.queue.pace.spareTime(length))
	defer cancel()
	request := u.request(pcm, length)
	request.Preview = true
	r.service.metrics.previews.Add(length.Seconds())
	result, err := r.client.Transcribe(ctx, request)
	switch {
	case err != nil:
	case result.Progress != nil:
		u.progress = result.Progress
		u.show(u.phrases.Commit(result.Text()), result.Language)
	default:
		u.show(u.phrases.Propose(result.Text()), result.Language)
	}
	return err
}
