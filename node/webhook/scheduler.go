package webhook

import (
	"slices"
	"time"

	"maille/node/util/rendezvous"
)

// usage is a number of events and their total size.
type usage struct{ events, bytes int }

func (u usage) plus(v usage) usage  { return usage{u.events + v.events, u.bytes + v.bytes} }
func (u usage) minus(v usage) usage { return usage{u.events - v.events, u.bytes - v.bytes} }
func (u usage) exceeds(v usage) bool {
	return u.events > v.events || u.bytes > v.bytes
}

func usageOf(e *Event) usage { return usage{1, len(e.Body) + len(e.Room) + len(e.Url)} }

const (
	// maxWaiting and maxBytes limit the events that a node holds, including copies. They allow for 10 minutes at 800
	// events per second, even if one node holds them all. With N nodes, each holds about 2/N of the events.
	maxWaiting = 500_000
	maxBytes   = 512 << 20
	// reservedWaiting and reservedBytes are the capacity guaranteed to each target, even if other targets have used up
	// the node's limits. The recordings' webhooks that one key signs count as one target, because a caller can name any
	// number of them.
	reservedWaiting = 10_000
	reservedBytes   = 8 << 20
	// overflowFactor times the node's limits is the hard limit, beyond which no event is accepted. The margin covers
	// the per-target shares and the events that other nodes hand over.
	overflowFactor = 2
	// maxInRoom limits the pending events per room, so that one room whose events keep failing cannot crowd out the
	// others.
	maxInRoom = 10_000
)

// delivery is an event that this node holds.
type delivery struct {
	*Event
	key     string
	queue   *queue
	holders []holder
	removed bool
	added   time.Time

	copyDeadline time.Time // end of the wait for a copy; zero once another node has the event
	heldUntil    time.Time // no attempt starts before this time

	tries        int
	panics       int       // attempts that panicked
	due          time.Time // time of the next retry
	firstUnknown time.Time // when the target first answered that it does not know the event's subject
	route        int       // selects the node that makes the next attempt
	overtaken    bool      // the target rejected this event but accepted a later one
	sending      bool
}

// at returns when the event occurred. Event.At can be ahead of this node's time; see clock.
func (d *delivery) at() time.Time { return earlier(time.Unix(0, d.At), d.added) }

func (d *delivery) readyAt() time.Time { return later(d.due, later(d.copyDeadline, d.heldUntil)) }

// scheduler stores all events that this node holds, and picks the next ones to send from the active queues.
type scheduler struct {
	byKey   map[string]*delivery
	queues  map[queueKey]*queue
	targets map[string]*target // by ID
	held    usage
	waiting int // events in active queues
	// share is the capacity guaranteed to each configured target, if it exceeds the reserve.
	share usage
	// requested is the usage of the recordings' webhooks, by signing key.
	requested map[string]usage
}

func newScheduler(targets []string) *scheduler {
	p := &scheduler{byKey: make(map[string]*delivery), queues: make(map[queueKey]*queue), targets: make(map[string]*target), requested: make(map[string]usage)}
	for _, id := range targets {
		p.targets[id] = newTarget(false)
	}
	return p
}

// oldest returns the age of the oldest event in the active queues, or 0.
func (p *scheduler) oldest(now time.Time) (age time.Duration) {
	for _, q := range p.queues {
		if q.active && len(q.waiting) > 0 {
			age = max(age, now.Sub(q.waiting[0].at()))
		}
	}
	return age
}

// serves reports whether this node knows the URL of an event's target.
func (p *scheduler) serves(e *Event) bool { return e.Url != "" || p.targets[e.Target] != nil }

// full reports whether there is no space for a new event.
func (p *scheduler) full(e *Event) bool {
	q, u := p.queues[queueKey{e.Target, e.Room}], usageOf(e)
	held, guaranteed := p.requested[e.SigningKey], usage{reservedWaiting, reservedBytes}
	if e.Url == "" {
		held, guaranteed = p.targets[e.Target].held, usage{max(p.share.events, reservedWaiting), max(p.share.bytes, reservedBytes)}
	}
	return p.overflows(e) || q != nil && len(q.waiting) >= maxInRoom ||
		p.held.plus(u).exceeds(usage{maxWaiting, maxBytes}) && held.plus(u).exceeds(guaranteed)
}

// shareOf divides the node's limits evenly between a number of configured targets.
func shareOf(targets int) usage {
	targets = max(targets, 2) // a single target shares the node with the recordings' webhooks
	return usage{maxWaiting / targets, maxBytes / targets}
}

// overflows reports whether the hard limit is reached, which applies even to events that an outbox has already
// accepted.
func (p *scheduler) overflows(e *Event) bool {
	return p.held.plus(usageOf(e)).exceeds(usage{overflowFactor * maxWaiting, overflowFactor * maxBytes})
}

// add adds a new event whose target this node serves. If that creates a queue, the queue starts out inactive. The
// caller must schedule the queue.
func (p *scheduler) add(e *Event, heldUntil, now time.Time) *delivery {
	t := p.targets[e.Target]
	if t == nil {
		t = newTarget(true)
		p.targets[e.Target] = t
	}
	k := queueKey{e.Target, e.Room}
	q := p.queues[k]
	if q == nil {
		q = &queue{queueKey: k, to: t, hash: rendezvous.Hash(e.Room), moved: now}
		p.queues[k] = q
	}
	d := &delivery{Event: e, key: Key(e), queue: q, heldUntil: heldUntil, added: now}
	q.waiting = slices.Insert(q.waiting, q.search(d), d)
	p.byKey[d.key] = d
	p.held, t.held = p.held.plus(usageOf(e)), t.held.plus(usageOf(e))
	if e.Url != "" {
		p.requested[e.SigningKey] = p.requested[e.SigningKey].plus(usageOf(e))
	}
	if q.active {
		p.waiting++
		q.expedite(d, now)
	}
	return d
}

// remove removes a delivery, even if it is in flight.
func (p *scheduler) remove(d *delivery, now time.Time) {
	q := d.queue
	d.removed = true
	delete(p.byKey, d.key)
	p.held, q.to.held = p.held.minus(usageOf(d.Event)), q.to.held.minus(usageOf(d.Event))
	if d.Url != "" {
		p.requested[d.SigningKey] = p.requested[d.SigningKey].minus(usageOf(d.Event))
	}
	if q.active {
		p.waiting--
	}
	q.remove(d)
	q.moved = now
	p.advance(q)
}

// advance schedules a queue's next event, and deletes the queue if it is empty.
func (p *scheduler) advance(q *queue) {
	q.schedule()
	if len(q.waiting) == 0 && q.sending == nil && p.queues[q.queueKey] == q {
		delete(p.queues, q.queueKey)
	}
}

// setActive sets whether this node sends the events of a queue.
func (p *scheduler) setActive(q *queue, active bool) {
	switch was := q.active; {
	case active && !was:
		q.active = true
		p.waiting += len(q.waiting)
		for _, d := range q.waiting {
			if d.overtaken {
				q.scheduleOvertaken(d)
			}
		}
	case was && !active:
		q.active = false
		p.waiting -= len(q.waiting)
	}
	q.schedule()
}

// next returns the deliveries to start now; the caller must call attempted or release for each. It also returns when to
// call next again if nothing happens in the meantime; zero means never.
func (p *scheduler) next(now time.Time) (start []*delivery, nextAt time.Time) {
	for id, t := range p.targets {
		d, at := t.take(now)
		for ; d != nil; d, at = t.take(now) {
			start = append(start, d)
		}
		nextAt = earlier(nextAt, at)
		if t.perEgress && t.held.events == 0 && t.busy == 0 {
			delete(p.targets, id)
		}
	}
	return start, nextAt
}

// release frees the request slot that next gave to d.
func (d *delivery) release(now time.Time) {
	q, t := d.queue, d.queue.to
	d.sending = false
	t.busy--
	if q.sending == d {
		q.sending, q.attempted = nil, now
	} else {
		t.busyOvertaken--
	}
}

// attempted records the outcome of an attempt. Unless the delivery is to be retried, it is removed.
func (p *scheduler) attempted(d *delivery, a outcome, now time.Time, random float64) (retry bool) {
	q, t := d.queue, d.queue.to
	d.release(now)
	d.due = now.Add(retryBackoff.Jittered(d.tries, random))
	d.tries++
	t.noteOutcome(q, a)
	retry = t.shouldRetry(d, a, now)
	switch {
	case d.removed:
	case !retry:
		if a == accepted {
			q.overtake(d, now)
		}
		p.remove(d, now)
	case d.overtaken:
		q.scheduleOvertaken(d)
	default:
		q.noteFailure(d, a, now)
	}
	p.advance(q)
	return retry
}

// busy reports whether a request is in flight.
func (p *scheduler) busy() bool {
	for _, t := range p.targets {
		if t.busy > 0 {
			return true
		}
	}
	return false
}

// hasUntried reports whether any first attempt is due by the given time, ignoring targets that are down.
func (p *scheduler) hasUntried(by time.Time) bool {
	for _, t := range p.targets {
		if t.untried.prune(entry.planned); !t.down() && len(t.untried) > 0 && !t.untried[0].at.After(by) {
			return true
		}
	}
	return false
}
