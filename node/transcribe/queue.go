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
	// lateAge is the age at which an utterance is no longer sent for a subtitle, and staleAge the age at which the
	// answer to an earlier request would only confuse.
	lateAge, staleAge = 15 * time.Second, 45 * time.Second
	// catchUpAge is how long a transcript waits for a server that fails. It covers a restart. backlogAge is how long it
	// waits for one that is slow.
	catchUpAge, backlogAge = 5 * time.Minute, 3 * time.Hour

	// maxQueuedAudio and maxQueuedUtterances limit a queue to 115 MB at 16 kHz, and the time that a scan of it takes.
	maxQueuedAudio      = time.Hour
	maxQueuedUtterances = 4000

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
	skipped  bool      // an utterance got no subtitle, which the next subtitle shows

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

// ticket is an utterance's place in a queue. Its first five fields never change.
type ticket struct {
	lane     *lane
	track    string
	language string // of the room
	stored   bool
	noisy    bool // its microphone has lately sent nothing but noise

	ended     time.Time // zero while the participant is speaking
	length    time.Duration
	sending   bool
	attempts  int
	retryAt   time.Time
	sentAt    time.Time
	alone     bool // no other request was in progress at sentAt
	live      bool // it was not late when it was sent
	overtaken bool // a later utterance of its track was sent for a subtitle
	separate  bool // it has failed, and is not merged again
	skipped   bool // see lane.skipped

	subtitled  bool // it only waits for its second pass
	background bool // see queue.nextBackground

	previewDue  bool
	previewedAt time.Time
}

func (t *ticket) age(now time.Time) time.Duration {
	if t.ended.IsZero() {
		return 0
	}
	return now.Sub(t.ended)
}

func (t *ticket) late(now time.Time) bool { return t.subtitled || t.overtaken || t.age(now) >= lateAge }

// awaited reports whether the answer to a request in progress becomes a subtitle.
func (t *ticket) awaited(now time.Time) bool { return t.sending && t.live && t.age(now) < staleAge }

// queue schedules the requests to one speech server. It does no I/O and reads no clock.
type queue struct {
	concurrency int
	streaming   bool         // the server takes an utterance before it has ended
	utterances  []*utterance // oldest first, including those being sent
	requests    int
	previews    bool      // see preview.go
	merges      bool      // see batch.go
	slowAt      time.Time // when a request last took its spareTime
	answeredAt  time.Time // when a request last succeeded
	pace        pace

	previewSpacing time.Duration // the least time between the previews of an utterance
	// hasBackground means that the server takes one further request, which does not delay the others.
	hasBackground, backgroundBusy bool
}

func (q *queue) window() int { return q.concurrency - q.pace.withheld }

func (q *queue) begin(t *ticket, now time.Time) {
	t.sending, t.alone, t.sentAt, t.lane.lastSent = true, q.requests == 0, now, now
	t.lane.requests++
	q.requests++
}

func (q *queue) finish(t *ticket, now time.Time) {
	t.sending = false
	if t.background {
		q.backgroundBusy = false
		return
	}
	t.lane.requests--
	q.requests--
	if now.Sub(t.sentAt) >= q.pace.spareTime(t.length) {
		q.slowAt = now
	}
}

func (q *queue) ready(t *ticket, now time.Time) bool {
	paused := t.lane.failures >= downFailures && now.Sub(t.lane.lastSent) < minRetryDelay
	return !t.sending && !paused && !now.Before(t.retryAt) && (q.streaming || !t.ended.IsZero())
}

// done takes the result of a request, and reports whether its utterances stay for a retry.
func (q *queue) done(b batch, err error, now time.Time) (retry bool) {
	first := &b[0].ticket
	switch q.finish(first, now); {
	case errors.Is(err, errCrosstalk): // says nothing about the server
		err = nil
	case err == nil || errors.Is(err, errSecondPass):
		first.lane.failures, first.lane.err, q.answeredAt = 0, nil, now
		if !q.streaming && !first.background { // which take as long as the speech, or as the other requests
			q.pace.observe(now.Sub(first.sentAt), first.alone, q.requests, q.concurrency, now)
		}
	case first.attempts <= downFailures: // further failures may be due to this utterance alone
		first.lane.failures, first.lane.err = first.lane.failures+1, err
	}
	if errors.Is(err, errSecondPass) {
		first.subtitled, first.attempts = true, 0
		return true
	}
	if err == nil || errors.Is(err, asr.ErrRejected) && len(b) == 1 {
		q.utterances = slices.DeleteFunc(q.utterances, func(u *utterance) bool { return slices.Contains(b, u) })
		return false
	}
	for _, u := range b {
		u.sending, u.separate = false, true
		u.retryAt = now.Add(max(min(minRetryDelay<<min(u.attempts-1, 8), maxRetryDelay), endpoint.RetryAfter(err)))
	}
	return true
}

// expire notes which rooms are slow, and removes the utterances that are no longer useful or allowed.
func (q *queue) expire(now time.Time) (expired []*utterance) {
	q.utterances = slices.DeleteFunc(q.utterances, func(u *utterance) bool {
		age, missed := u.age(now), u.late(now) && !u.awaited(now)
		if missed && !u.skipped && !u.noisy && !u.subtitled {
			u.skipped, u.lane.skipped = true, true
		}
		if age >= slowAge && !missed {
			u.lane.slowAt = now
		}
		failing := u.attempts > downFailures || now.Sub(q.answeredAt) >= catchUpAge
		hopeless := age >= backlogAge || age >= catchUpAge && failing
		drop := !u.sending && (u.lane.revoked || hopeless || missed && !u.stored)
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
