package speechqueue

import "time"

// minRetryDelay doubles with each attempt of an utterance, up to maxRetryDelay. It is also the interval between the
// requests of a room for which the server is down.
const minRetryDelay, maxRetryDelay = time.Second, 16 * time.Second

// Outcome is how a request has ended.
type Outcome int

const (
	// Answered means that the server has returned the text.
	Answered Outcome = iota
	// FirstPass means that the text is only good for subtitles. The request must have had one ticket, a Stored one,
	// which stays for a second pass.
	FirstPass
	// Discarded means that the audio needed no text. It says nothing about the server.
	Discarded
	// Failed means that a retry may succeed.
	Failed
	// Rejected means that the server would refuse the same request again.
	Rejected
)

// Result is what the caller reports about a request.
type Result struct {
	Outcome Outcome
	// Language is that of the text of a FirstPass.
	Language string
	// Err is the reason for Failed or Rejected, and RetryAfter the delay that the server has asked for, or 0.
	Err        error
	RetryAfter time.Duration
}

func (r Result) failed() bool { return r.Outcome == Failed || r.Outcome == Rejected }

// Done takes the result of a request, and reports whether its tickets have left the queue.
func (q *Queue) Done(r *Request, result Result, now time.Time) (removed bool) {
	q.release(r, now)
	first := r.Tickets[0]
	if r.Kind == Preview {
		if result.failed() {
			first.Room.previewFailedAt = now
		}
		return false
	}
	q.learn(r, result, now)
	switch {
	case result.Outcome == FirstPass:
		first.stage, first.subtitleLanguage, first.attempts = subtitled, result.Language, 0
		return false
	case result.Outcome == Failed, result.Outcome == Rejected && len(r.Tickets) > 1: // each may be accepted alone
		for _, t := range r.Tickets {
			t.retryAt = now.Add(max(retryDelay(t.attempts), result.RetryAfter))
		}
		return false
	}
	q.remove(r.Tickets...)
	return true
}

// release frees the capacity and the tickets that start has taken.
func (q *Queue) release(r *Request, now time.Time) {
	for _, t := range r.Tickets {
		t.request = nil
	}
	if r.Kind == Passage {
		q.passage = nil
		return
	}
	first := r.Tickets[0]
	first.Room.requests--
	q.requests--
	if now.Sub(r.sentAt) >= q.SpareTime(first.length) {
		q.slowAt = now
	}
}

// learn updates the server's health and pace.
func (q *Queue) learn(r *Request, result Result, now time.Time) {
	first := r.Tickets[0]
	switch room := first.Room; result.Outcome {
	case Answered, FirstPass:
		room.failures, room.err, q.answeredAt = 0, nil, now
		if !q.server.Streaming && r.Kind != Passage { // these take as long as the speech, or as the other requests
			q.pace.observe(now.Sub(r.sentAt), r.alone, q.requests, q.server.Concurrency, now)
		}
	case Failed, Rejected:
		if first.attempts <= downFailures { // further failures may be due to this utterance alone
			room.failures, room.err = room.failures+1, result.Err
		}
	case Discarded:
	}
}

// retryDelay takes the number of attempts so far, which is at least 1.
func retryDelay(attempts int) time.Duration {
	const maxShift = 8 // prevents an overflow
	return min(minRetryDelay<<min(attempts-1, maxShift), maxRetryDelay)
}
