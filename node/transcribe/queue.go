package transcribe

import (
	"errors"
	"slices"
	"time"

	"maille/node/transcribe/asr"
	"maille/node/transcribe/endpoint"
	transcribepb "maille/proto/transcribe"
)

// The ages of an utterance count from its end.
const (
	// slowAge is the latency at which participants are told that subtitles are slow.
	slowAge = 5 * time.Second
	// lateAge is the latency at which a subtitle would only confuse, and is dropped.
	lateAge = 15 * time.Second
	// catchUpAge is how long a transcript waits for text. It covers a restart of the speech server.
	catchUpAge = 5 * time.Minute

	// maxQueuedAudio and maxQueuedUtterances limit a queue to 58 MB at 16 kHz, and the time that a scan of it takes.
	maxQueuedAudio      = 30 * time.Minute
	maxQueuedUtterances = 2000

	// minRetryDelay doubles with each attempt of an utterance, up to maxRetryDelay. It is also the interval between the
	// requests of a room for which the server is down.
	minRetryDelay = time.Second
	maxRetryDelay = 16 * time.Second
	// downFailures is the number of consecutive failures at which the server is down for a room.
	downFailures = 2
)

// lane is one room's view of a speech server. Failures are counted by room, because a room can cause them, for example
// with a language that the model lacks.
type lane struct {
	requests int // in progress
	failures int
	err      error // of the last failure
	lastSent time.Time
	slowAt   time.Time // when an utterance was last older than slowAge
	revoked  bool      // the room may no longer use this server

	previewFailedAt time.Time
}

func (l *lane) state(now time.Time) transcribepb.Health_State {
	switch {
	case l.failures >= downFailures:
		return transcribepb.Health_DOWN
	case now.Sub(l.slowAt) < lateAge: // long enough not to flap between sentences
		return transcribepb.Health_SLOW
	}
	return transcribepb.Health_RUNNING
}

// ticket is an utterance's place in a queue. Its first four fields never change.
type ticket struct {
	lane   *lane
	track  string
	stored bool
	noisy  bool // its microphone has lately sent nothing but noise

	ended    time.Time // zero while the participant is speaking
	length   time.Duration
	sending  bool
	attempts int
	retryAt  time.Time
	sentAt   time.Time

	previewDue  bool
	previewedAt time.Time
}

func (t *ticket) age(now time.Time) time.Duration {
	if t.ended.IsZero() {
		return 0
	}
	return now.Sub(t.ended)
}

func (t *ticket) late(now time.Time) bool { return t.age(now) >= lateAge }

// queue schedules the requests to one speech server. It does no I/O and reads no clock.
type queue struct {
	concurrency int
	streaming   bool         // the server takes an utterance before it has ended
	utterances  []*utterance // oldest first, including those being sent
	requests    int
	previews    bool      // see preview.go
	slowAt      time.Time // when a request last took slowRequest
}

// next returns the utterance to send now, or nil. Subtitles come before a transcript's backlog, which gets at most half
// of the requests, and the rooms take turns. A track's subtitles are requested one at a time, which keeps them in order.
func (q *queue) next(now time.Time) *utterance {
	if q.requests >= q.concurrency {
		return nil
	}
	var best *utterance
	busy := make(map[string]bool)
	for _, u := range q.utterances {
		blocked := 2*q.requests >= q.concurrency
		if !u.late(now) {
			blocked, busy[u.track] = busy[u.track], true
		}
		if !blocked && q.ready(&u.ticket, now) && (best == nil || u.precedes(&best.ticket, now)) {
			best = u
		}
	}
	if best != nil {
		best.attempts++
		q.begin(&best.ticket, now)
	}
	return best
}

func (q *queue) begin(t *ticket, now time.Time) {
	t.sending, t.sentAt, t.lane.lastSent = true, now, now
	t.lane.requests++
	q.requests++
}

func (q *queue) finish(t *ticket, now time.Time) {
	t.sending = false
	t.lane.requests--
	q.requests--
	if now.Sub(t.sentAt) >= slowRequest {
		q.slowAt = now
	}
}

func (q *queue) ready(t *ticket, now time.Time) bool {
	paused := t.lane.failures >= downFailures && now.Sub(t.lane.lastSent) < minRetryDelay
	return !t.sending && !paused && !now.Before(t.retryAt) && (q.streaming || !t.ended.IsZero())
}

func (t *ticket) precedes(other *ticket, now time.Time) bool {
	switch {
	case t.late(now) != other.late(now):
		return other.late(now)
	case t.noisy != other.noisy:
		return other.noisy
	case t.lane.requests != other.lane.requests:
		return t.lane.requests < other.lane.requests
	}
	return t.lane.lastSent.Before(other.lane.lastSent)
}

// done takes the result of a request, and reports whether the utterance stays for a retry.
func (q *queue) done(u *utterance, err error, now time.Time) (retry bool) {
	switch q.finish(&u.ticket, now); {
	case errors.Is(err, errCrosstalk): // says nothing about the server
		err = nil
	case err == nil:
		u.lane.failures, u.lane.err = 0, nil
	case u.attempts <= downFailures: // further failures may be due to this utterance alone
		u.lane.failures, u.lane.err = u.lane.failures+1, err
	}
	if err == nil || errors.Is(err, asr.ErrRejected) {
		q.utterances = slices.DeleteFunc(q.utterances, func(other *utterance) bool { return other == u })
		return false
	}
	u.retryAt = now.Add(max(min(minRetryDelay<<min(u.attempts-1, 8), maxRetryDelay), endpoint.RetryAfter(err)))
	return true
}

// expire notes which rooms are slow, and removes the utterances that are no longer useful or allowed.
func (q *queue) expire(now time.Time) (expired []*utterance) {
	q.utterances = slices.DeleteFunc(q.utterances, func(u *utterance) bool {
		if u.age(now) >= slowAge && !u.late(now) {
			u.lane.slowAt = now
		}
		drop := !u.sending && (u.lane.revoked || u.age(now) >= catchUpAge || u.late(now) && !u.stored)
		if drop {
			expired = append(expired, u)
		}
		return drop
	})
	return expired
}

// evict returns nil unless the queue is over its limit. It then removes the oldest utterance of the room that has the most
// audio waiting.
func (q *queue) evict() *utterance {
	var total time.Duration
	for _, u := range q.utterances {
		total += u.length
	}
	if total <= maxQueuedAudio && len(q.utterances) <= maxQueuedUtterances {
		return nil
	}
	byLane := make(map[*lane]time.Duration)
	for _, u := range q.utterances {
		byLane[u.lane] += u.length
	}
	var victim *utterance
	for _, u := range q.utterances {
		if !u.sending && (victim == nil || byLane[u.lane] > byLane[victim.lane]) {
			victim = u
		}
	}
	q.utterances = slices.DeleteFunc(q.utterances, func(u *utterance) bool { return u == victim })
	return victim
}
