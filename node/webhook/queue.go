package webhook

import (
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
	// remoteBlockTimeout is how long another node's event may block this node's events. The other node may be unable to
	// reach the target, or may run a version that waits for an hour. The timeout is longer than a single attempt can
	// take.
	remoteBlockTimeout = attemptTimeout + 5*time.Second
	// expediteInterval limits, per target, how often a new event triggers an early retry of the event that blocks it.
	// This keeps a target that is down from receiving more requests when there are more events.
	expediteInterval = 500 * time.Millisecond
	// propagationDelay is how long an event may take to reach another node.
	propagationDelay = time.Second
)

// queueKey identifies the unit of ordering: the events of one room for one target.
type queueKey struct{ target, room string }

// queue holds the events for one queueKey in time order and sends them one at a time. It distinguishes two kinds of
// failure:
//
//   - The target accepts nothing. The first event is retried until it succeeds, and the others follow in order.
//   - The target rejects one event but accepts others. That event is marked as overtaken: it no longer blocks the queue
//     and is retried in parallel with it.
//
// The only way to tell these apart is to send another event. Later events are therefore probed right after the first
// has failed again, when the target has had almost no time to recover.
type queue struct {
	waiting []*delivery
	sending *delivery // never an overtaken delivery
	probes  int       // later events to try before retrying the first
	failed  time.Time // when the first event last failed
	moved   time.Time // when an event last left the queue
	planned entry     // this queue's entry in the target's heap
}

// nextInQueue returns the event to send next and its due time. The entry has no delivery if this node has nothing to
// send.
func (p *scheduler) nextInQueue(q *queue) entry {
	i := slices.IndexFunc(q.waiting, func(d *delivery) bool { return !d.overtaken })
	if i < 0 || q.sending != nil {
		return entry{}
	}
	first, rest := q.waiting[i], q.waiting[i+1:]
	if q.probes > 0 {
		if d := p.probe(q, rest); d != nil {
			return entry{d.due, d}
		}
	}
	if p.mine[first.run] {
		return entry{first.due, first}
	}
	if !slices.ContainsFunc(rest, func(d *delivery) bool { return p.mine[d.run] }) {
		return entry{}
	}
	return entry{later(later(first.at(), q.moved).Add(remoteBlockTimeout), first.due), first}
}

// probe picks the later event to try after the first event has failed: the one that was attempted least recently.
// Events of other nodes are candidates too, because those nodes are waiting for the first event.
func (p *scheduler) probe(q *queue, rest []*delivery) (out *delivery) {
	for _, d := range rest {
		if age := q.failed.Sub(d.at()); age < 0 || age < propagationDelay && !p.mine[d.run] {
			break // retry the first event before this one, or its node may be sending it
		}
		if !d.overtaken && !d.due.After(q.failed) && (out == nil || d.due.Before(out.due)) {
			out = d
		}
	}
	return out
}

// expedite moves the retry of a queue's first event forward, so that the new event d does not have to wait out the
// whole backoff.
func (p *scheduler) expedite(q *queue, d *delivery) {
	i := slices.IndexFunc(q.waiting, func(d *delivery) bool { return !d.overtaken })
	first, t := q.waiting[i], p.target[d.Target]
	if first == d || first == q.sending || first.tries < triesBeforeProbe {
		return
	}
	at := later(d.at(), t.expeditedAt.Add(expediteInterval))
	if !p.mine[d.run] {
		at = later(at, d.at().Add(propagationDelay)) // see probe
	}
	if at.Before(first.due) {
		first.due, t.expeditedAt = at, at
	}
}

// noteFailure updates a queue's probing state after an attempt has failed.
func (p *scheduler) noteFailure(q *queue, d *delivery, now time.Time) {
	first := slices.IndexFunc(q.waiting, func(d *delivery) bool { return !d.overtaken })
	switch {
	case first < 0 || q.waiting[first] != d:
		q.probes = max(q.probes-1, 0)
	case d.tries >= triesBeforeProbe || first > 0 || !p.mine[d.run]: // after one overtaken event, another is likely
		q.probes, q.failed = maxProbes, now
	}
}

// overtake records that the target accepted d. Earlier events that the target rejected are marked as overtaken and
// retried immediately, in case the target has just recovered.
func (p *scheduler) overtake(d *delivery, now time.Time) {
	q := p.queues[queueKey{d.Target, d.Room}]
	q.probes = 0
	for _, e := range q.waiting {
		if e == d {
			return
		}
		attempted := e.tries > 0
		if !p.mine[e.run] { // other nodes do not share their attempt counts
			attempted = attempted || now.Sub(e.at()) >= propagationDelay
		}
		if attempted && !e.overtaken {
			e.overtaken, e.due = true, now
			p.scheduleOvertaken(e)
		}
	}
}

// later returns the later of two times.
func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
