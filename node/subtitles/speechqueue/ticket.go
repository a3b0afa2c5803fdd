package speechqueue

import "time"

// The ages of an utterance count from its end.
const (
	// SlowAge is the latency at which participants are told that subtitles are slow.
	SlowAge = 5 * time.Second
	// lateAge is the age at which an utterance is no longer sent for a subtitle, and staleAge the age at which the
	// answer to an earlier request would only confuse.
	lateAge, staleAge = 15 * time.Second, 45 * time.Second
)

// Utterance is what is known about an utterance when it starts.
type Utterance struct {
	Room     *Room
	Track    string
	Language string // of the room, or ""
	Start    time.Time
	Stored   bool // a transcript needs its text, however late
	Noisy    bool // its microphone has recently sent nothing but noise
}

// stage is how far an utterance has come on the way to its subtitle. It only ever increases.
type stage int

const (
	// pending is the only stage in which an utterance can be timely.
	pending stage = iota
	// overtaken means that a later utterance of its track was sent for a subtitle while this one was waiting.
	overtaken
	// skipped means that expire has found it late without a request that could still give it a subtitle.
	skipped
	// subtitled means that its first pass is complete. It is Stored, and only needs its second pass.
	subtitled
)

// Ticket is an utterance's place in a Queue. It is either waiting or part of one request.
type Ticket struct {
	Utterance // never changes

	ended  time.Time     // zero while the participant is speaking, and then constant
	length time.Duration // of the audio when Grow or End was last called

	stage            stage
	subtitleLanguage string // of the first pass; "" before the stage subtitled

	// request is nil while the ticket waits. Otherwise it is in progress, and its Tickets include this one.
	request  *Request
	attempts int       // requests in the current pass, except previews
	retryAt  time.Time // zero unless one of them has failed, in either pass

	previewDue  bool // it has grown since previewedAt
	previewedAt time.Time
}

// Grow notes that PreviewIsDue for the audio so far.
func (t *Ticket) Grow(length time.Duration) { t.previewDue, t.length = true, length }

// End notes that the utterance is complete.
func (t *Ticket) End(length time.Duration, now time.Time) { t.ended, t.length = now, length }

// Age returns the time since the utterance ended, or 0 if it has not.
func (t *Ticket) Age(now time.Time) time.Duration {
	if t.speaking() {
		return 0
	}
	return now.Sub(t.ended)
}

// Awaited reports whether the answer to the request in progress becomes a subtitle.
func (t *Ticket) Awaited(now time.Time) bool {
	return !t.waiting() && (t.request.Kind == Subtitle || t.request.Kind == Preview) && t.Age(now) < staleAge
}

func (t *Ticket) speaking() bool { return t.ended.IsZero() }

func (t *Ticket) waiting() bool { return t.request == nil }

// hasFailed reports whether it must be sent alone, because any utterance of a request can cause its failure.
func (t *Ticket) hasFailed() bool { return !t.retryAt.IsZero() }

// timely reports whether a new request would be for a subtitle. Once false, it stays false.
func (t *Ticket) timely(now time.Time) bool { return t.stage == pending && t.Age(now) < lateAge }

// expectsSubtitle reports whether a new request, or the one in progress, can still give it a subtitle.
func (t *Ticket) expectsSubtitle(now time.Time) bool { return t.timely(now) || t.Awaited(now) }

// sharesTrack also compares the rooms, because a request belongs to one.
func (t *Ticket) sharesTrack(other *Ticket) bool {
	return t.Track == other.Track && t.Room == other.Room
}
