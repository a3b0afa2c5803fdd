package speechqueue

import (
	"slices"
	"time"
)

// Server describes what a speech server can do.
type Server struct {
	// Concurrency is the maximum number of requests in progress, without a Passage.
	Concurrency int
	// Streaming means that it takes an utterance before that has ended.
	Streaming bool
	// Allowance is how much longer than usual its requests take when it is healthy.
	Allowance time.Duration

	// Previews enables the requests of kind Preview. PreviewSpacing is the minimum time between those of an utterance.
	Previews       bool
	PreviewSpacing time.Duration
	// Merges allows several utterances in a Subtitle or Backlog request, with MergePause of silence between them.
	Merges     bool
	MergePause time.Duration
	// MaxPassage is the maximum audio of a Passage, or 0 if the server cannot work in the background.
	MaxPassage time.Duration
}

// Kind is the purpose of a request.
type Kind int

const (
	// Subtitle has utterances that were timely when it was sent.
	Subtitle Kind = iota
	// Backlog has late utterances, for their transcript.
	Backlog
	// Passage replaces Backlog on a server with a MaxPassage. It runs in the background, one at a time, so it does not
	// count against the window, and its duration says nothing about the server's pace.
	Passage
	// Preview has the audio so far of one utterance that has not ended. Its ticket stays in the queue.
	Preview
)

// Request is one request to the server. It never changes.
type Request struct {
	Kind Kind
	// Tickets has at least one element. All are of the same track and room, oldest first.
	Tickets []*Ticket

	sentAt time.Time
	alone  bool // the window was empty at sentAt
}

// Queue schedules the requests to one speech server. One lock must guard it together with its tickets and rooms.
type Queue struct {
	server  Server
	tickets []*Ticket // in the order of Add, including those in a request

	requests int      // in progress, without the passage; at most server.Concurrency
	passage  *Request // in progress, or nil

	pace       pace
	slowAt     time.Time // when a request last took its SpareTime
	answeredAt time.Time // when a request last succeeded
}

// New returns an empty queue.
func New(s Server) *Queue { return &Queue{server: s, pace: pace{allowance: s.Allowance}} }

// Add queues an utterance that has just started. The previous one of its track must have ended.
func (q *Queue) Add(u Utterance) *Ticket {
	t := &Ticket{Utterance: u}
	q.tickets = append(q.tickets, t)
	return t
}

// Plan is what the caller must do now.
type Plan struct {
	// Expired and Evicted have left the queue: because of their age or room, and because the queue was full.
	Expired, Evicted []*Ticket
	// Requests count as in progress until Done is called for each.
	Requests []*Request
}

// Plan must be called after every change, and periodically while tickets remain. now must never decrease.
func (q *Queue) Plan(now time.Time) Plan {
	p := Plan{Expired: q.expire(now)}
	p.Evicted = q.evict()
	for r := q.next(now); r != nil; r = q.next(now) {
		q.start(r, now)
		p.Requests = append(p.Requests, r)
	}
	return p
}

// start records that a request is in progress.
func (q *Queue) start(r *Request, now time.Time) {
	r.sentAt, r.alone = now, q.requests == 0
	for _, t := range r.Tickets {
		t.request = r
		if r.Kind == Preview {
			t.previewDue, t.previewedAt = false, now
		} else {
			t.attempts++
		}
	}
	room := r.Tickets[0].Room
	room.lastSent = now
	if r.Kind == Passage {
		q.passage = r
		return
	}
	room.requests++
	q.requests++
	if r.Kind == Subtitle {
		q.overtake(r.Tickets[len(r.Tickets)-1])
	}
}

// overtake makes the earlier waiting utterances of a track late, because their subtitles would be out of order.
func (q *Queue) overtake(sent *Ticket) {
	for _, t := range q.before(sent) {
		if t.Track == sent.Track && t.waiting() {
			t.stage = max(t.stage, overtaken)
		}
	}
}

func (q *Queue) before(t *Ticket) []*Ticket { return q.tickets[:slices.Index(q.tickets, t)] }

func (q *Queue) after(t *Ticket) []*Ticket { return q.tickets[slices.Index(q.tickets, t)+1:] }
