package webhook

import (
	"cmp"
	"slices"
	"time"
)

const (
	// triesBeforeProbe is how many times an event must fail before later events of its room are tried as well. With
	// backoff, that takes two seconds.
	triesBeforeProbe = 3
	// maxProbes is how many later events are tried after each further failure. Consecutive events often concern the
	// same thing and are all rejected, so one probe is not enough.
	maxProbes = 3
	// probeTimeout is how soon after a failure a probe must start. A later probe could succeed only because the target
	// has recovered, and would break the order.
	probeTimeout = 100 * time.Millisecond
	// expediteInterval limits, per target, how often a new event triggers an early retry of the event that blocks it.
	// This keeps a target that is down from receiving more requests when there are more events.
	expediteInterval = 500 * time.Millisecond
)

// queueKey identifies the unit of ordering: the events of one room for one target.
type queueKey struct{ target, room string }

// queue holds the events for one queueKey in time order. On the room's sender, it sends them one at a time and
// distinguishes two kinds of failure:
//
//   - The target accepts nothing. The first event is retried until it succeeds, and the others follow in order.
//   - The target rejects one event but accepts others. That event is marked as overtaken: it no longer blocks the queue
//     and is retried in parallel with it.
//
// The only way to tell these apart is to send another event. Later events are therefore probed right after the first
// has failed again, when the target has had almost no time to recover.
type queue struct {
	queueKey
	to      *target
	hash    uint64 // hash of the room name
	waiting []*delivery

	active    bool      // this node is the sender
	best      *peer     // the sender if the queue is not active, otherwise the second in rank; may be nil
	heldUntil time.Time // end of the delay after the previous sender disconnected

	sending   *delivery // never an overtaken delivery
	probes    int       // later events to try before retrying the first
	failed    time.Time // when the first event last failed
	attempted time.Time // when an attempt last ended
	moved     time.Time // when the queue was created or an event last left it
	failedIn  int       // value of target.streak when an attempt last failed
	planned   entry     // this queue's entry in one of the target's heaps
}

// search returns the position that d has or would have in the queue.
func (q *queue) search(d *delivery) int {
	i, _ := slices.BinarySearchFunc(q.waiting, d.key, func(e *delivery, key string) int { return cmp.Compare(e.key, key) })
	return i
}

func (q *queue) remove(d *delivery) {
	if q.waiting[0] == d { // constant time in the usual case
		q.waiting[0], q.waiting = nil, q.waiting[1:]
		return
	}
	i := q.search(d)
	q.waiting = slices.Delete(q.waiting, i, i+1)
}

// first returns the position of the event that blocks the queue, or -1.
func (q *queue) first() int {
	return slices.IndexFunc(q.waiting, func(d *delivery) bool { return !d.overtaken })
}

// schedule pushes the queue's next event onto one of the target's heaps, if this node has an event to send.
func (q *queue) schedule() {
	i := q.first()
	if !q.active || i < 0 || q.sending != nil {
		q.planned = entry{}
		return
	}
	// Including q.moved in the due time makes rooms take turns. Otherwise the longest backlog would always go first.
	first := q.waiting[i]
	next, heap := entry{later(first.readyAt(), later(q.moved, q.heldUntil)), first}, &q.to.retries
	if probe := q.probe(q.waiting[i+1:]); probe != nil {
		next, heap = entry{q.attempted, probe}, &q.to.probes
	} else if q.probes = 0; first.tries == 0 {
		heap = &q.to.untried
	}
	if !next.is(q.planned) {
		q.planned = next
		heap.push(next)
	}
}

// probe picks the later event to try after the first event has failed: the one that was attempted least recently.
func (q *queue) probe(rest []*delivery) (out *delivery) {
	if q.probes == 0 {
		return nil
	}
	for _, d := range rest {
		if d.at().After(q.failed) || d.heldUntil.After(q.failed) {
			break // retry the first event before this one
		}
		if d.tries == 0 {
			return d
		}
		if !d.overtaken && !d.due.After(q.failed) && (out == nil || d.due.Before(out.due)) {
			out = d
		}
	}
	return out
}

// expedite moves the retry of the first event forward, so that the new event d does not have to wait out the whole
// backoff.
func (q *queue) expedite(d *delivery, now time.Time) {
	first := q.waiting[q.first()]
	if first == d || first == q.sending || first.tries < triesBeforeProbe {
		return
	}
	if at := later(later(later(now, d.at()), d.heldUntil), q.to.expeditedAt.Add(expediteInterval)); at.Before(first.due) {
		first.due, q.to.expeditedAt = at, at
	}
}

// noteFailure updates the probing state after an attempt has failed.
func (q *queue) noteFailure(d *delivery, a outcome, now time.Time) {
	switch first := q.first(); {
	case a == unreachable || a == unavailable && q.to.down():
		q.probes = 0 // the event is not the cause
	case first < 0 || q.waiting[first] != d:
		q.probes = max(q.probes-1, 0)
	case d.tries >= triesBeforeProbe || first > 0: // after one overtaken event, another is likely
		q.probes, q.failed = maxProbes, now
	}
}

// overtake records that the target accepted d. Earlier events that the target rejected are marked as overtaken and
// retried immediately, in case the target has just recovered.
func (q *queue) overtake(d *delivery, now time.Time) {
	q.probes = 0
	for _, e := range q.waiting[:q.search(d)] {
		if e.tries > 0 && !e.overtaken {
			e.overtaken, e.due = true, now
			q.scheduleOvertaken(e)
		}
	}
}

// scheduleOvertaken pushes an overtaken delivery onto the target's heap, if this node has to send it.
func (q *queue) scheduleOvertaken(d *delivery) {
	if q.active && !d.sending {
		q.to.overtaken.push(entry{d.readyAt(), d})
	}
}

// later returns the later of two times.
func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// earlier returns the earlier of two times. The zero time means never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
