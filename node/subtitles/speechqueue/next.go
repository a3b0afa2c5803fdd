package speechqueue

import "time"

// next returns the request to start now, or nil. Like every decision that it calls, it changes nothing.
func (q *Queue) next(now time.Time) *Request {
	if tickets := q.nextSubtitle(now); tickets != nil {
		return &Request{Kind: Subtitle, Tickets: tickets}
	}
	if tickets := q.nextBacklog(now); tickets != nil {
		return &Request{Kind: Backlog, Tickets: tickets}
	}
	if tickets := q.nextPassage(now); tickets != nil {
		return &Request{Kind: Passage, Tickets: tickets}
	}
	if t := q.nextPreview(now); t != nil {
		return &Request{Kind: Preview, Tickets: []*Ticket{t}}
	}
	return nil
}

// window returns how many requests may be in progress. It is at least 1.
func (q *Queue) window() int { return q.server.Concurrency - q.pace.withheld }

// hasSpareCapacity reserves half of the window for subtitles.
func (q *Queue) hasSpareCapacity() bool { return 2*q.requests < q.window() }

// ready reports whether a ticket itself can be sent, whatever the others do.
func (q *Queue) ready(t *Ticket, now time.Time) bool {
	delayed := t.Room.throttled(now) || now.Before(t.retryAt)
	useful := t.Stored || t.timely(now) // expire has not yet seen a ticket that this plan has overtaken
	return t.waiting() && useful && !delayed && (q.server.Streaming || !t.speaking())
}

// order is the order in which the utterances of a room are sent.
type order int

const (
	oldestFirst order = iota
	// newestFirst keeps subtitles current when the speech server cannot transcribe every utterance in time.
	newestFirst
)

// nextSubtitle returns the tickets of the next Subtitle request, or nil.
func (q *Queue) nextSubtitle(now time.Time) []*Ticket {
	if q.requests >= q.window() {
		return nil
	}
	o := oldestFirst
	if q.pace.slow() {
		o = newestFirst
	}
	t := choose(q.subtitleCandidates(o, now), o)
	if t == nil {
		return nil
	}
	return q.mergeEarlier(t, now)
}

// subtitleCandidates returns the timely tickets that are ready, and that no earlier one of their track holds back. A
// ticket that expects a subtitle does so while it is in a request and, in the order oldestFirst, also while it waits.
func (q *Queue) subtitleCandidates(o order, now time.Time) (candidates []*Ticket) {
	held := make(map[string]bool) // by track
	for _, t := range q.tickets {
		if held[t.Track] || !t.expectsSubtitle(now) {
			continue
		}
		if q.ready(t, now) {
			candidates = append(candidates, t)
		}
		held[t.Track] = o == oldestFirst || !t.waiting()
	}
	return candidates
}

// nextBacklog returns the tickets of the next Backlog request, or nil.
func (q *Queue) nextBacklog(now time.Time) []*Ticket {
	if q.server.MaxPassage > 0 || !q.hasSpareCapacity() {
		return nil
	}
	var candidates []*Ticket
	for _, t := range q.tickets {
		if !t.timely(now) && q.ready(t, now) {
			candidates = append(candidates, t)
		}
	}
	t := choose(candidates, oldestFirst)
	if t == nil {
		return nil
	}
	return q.mergeLater(t, now)
}

// choose returns the candidate to send first, or nil if there is none. They are in the order of the queue.
func choose(candidates []*Ticket, o order) (best *Ticket) {
	for _, t := range candidates {
		if best == nil || precedes(t, best, o) {
			best = t
		}
	}
	return best
}

// precedes reports whether t is sent before a ticket that was added earlier. Noise gives way to speech, and rooms take
// turns.
func precedes(t, earlier *Ticket, o order) bool {
	switch {
	case t.Noisy != earlier.Noisy:
		return earlier.Noisy
	case t.Room == earlier.Room:
		return o == newestFirst && !t.ended.Before(earlier.ended)
	case t.Room.requests != earlier.Room.requests:
		return t.Room.requests < earlier.Room.requests
	}
	return t.Room.lastSent.Before(earlier.Room.lastSent)
}
