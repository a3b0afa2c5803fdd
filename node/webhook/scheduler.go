package webhook

import (
	"cmp"
	"container/heap"
	"slices"
	"time"
)

const (
	// maxParallel limits the concurrent requests to one target. maxOvertaken limits how many of those may be for events
	// that the target rejected while accepting later ones.
	maxParallel  = 16
	maxOvertaken = 4
	// maxWaiting and maxBytes limit, per target, the undelivered events that this node reported. All targets on all
	// nodes share the 256 MB of the shared store.
	maxWaiting = 10_000
	maxBytes   = 8 << 20
	// maxInRoom limits the pending events of one room, so that a room whose events the target fails to handle leaves
	// space for other rooms.
	maxInRoom = 1000
	// maxGivenUp is how many consecutive events of one type a target may answer as unknown before further events of
	// that type are sent only once. Such a target evidently does not handle the type, and retrying each event would
	// block its room.
	maxGivenUp = 5
)

// delivery is one event to be sent to one target.
type delivery struct {
	record
	key, run     string
	tries        int
	due          time.Time // time of the next attempt
	firstUnknown time.Time // when the target first gave an unknown response
	overtaken    bool      // see queue
	sending      bool
}

func (d *delivery) at() time.Time { return time.Unix(0, d.At) }

// expiresAt returns when the delivery's record expires.
func (d *delivery) expiresAt() time.Time { return d.at().Add(recordTTL) }

// scheduler holds all pending deliveries in the cluster and picks the ones that this node should send now.
type scheduler struct {
	own    string          // this process's run ID
	mine   map[string]bool // the runs whose events this node delivers
	runs   map[string]int  // number of deliveries by run
	byKey  map[string]*delivery
	queues map[queueKey]*queue
	target map[string]*target // by id
}

// target is the state of one target.
type target struct {
	due           dueHeap // the next delivery of each queue
	overtaken     dueHeap
	busy          int // requests in flight
	busyOvertaken int // in-flight requests for overtaken events
	count         int // number and size of the deliveries this run reported
	bytes         int
	perEgress     bool           // belongs to a recording; removed after its last event
	expeditedAt   time.Time      // see expediteInterval
	givenUp       map[string]int // consecutive events given up as unknown, by type
}

func newScheduler(own string, targets []string) *scheduler {
	p := &scheduler{
		own: own, mine: map[string]bool{own: true}, runs: make(map[string]int),
		byKey: make(map[string]*delivery), queues: make(map[queueKey]*queue), target: make(map[string]*target),
	}
	for _, id := range targets {
		p.target[id] = &target{givenUp: make(map[string]int)}
	}
	return p
}

// full reports whether there is no room for another event from this node.
func (p *scheduler) full(l queueKey, size int) bool {
	t, q := p.target[l.target], p.queues[l]
	return t != nil && (t.count >= maxWaiting || t.bytes+size > maxBytes || q != nil && len(q.waiting) >= maxInRoom)
}

// add adds a delivery whose key is not yet in the scheduler. Deliveries for targets that are not configured on this
// node are left to other nodes.
func (p *scheduler) add(d *delivery) {
	t := p.target[d.Target]
	if t == nil && d.URL != "" {
		t = &target{perEgress: true, givenUp: make(map[string]int)}
		p.target[d.Target] = t
	}
	if t == nil {
		return
	}
	l := queueKey{d.Target, d.Room}
	q := p.queues[l]
	if q == nil {
		q = new(queue)
		p.queues[l] = q
	}
	i, _ := slices.BinarySearchFunc(q.waiting, d, func(a, b *delivery) int {
		return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.key, b.key))
	})
	q.waiting = slices.Insert(q.waiting, i, d)
	p.byKey[d.key] = d
	p.runs[d.run]++
	if d.run == p.own {
		t.count, t.bytes = t.count+1, t.bytes+len(d.body)
	}
	p.expedite(q, d)
	p.schedule(q)
}

// remove removes a delivery, even if it is in flight. It returns false if the delivery was already removed.
func (p *scheduler) remove(d *delivery, now time.Time) bool {
	if p.byKey[d.key] != d {
		return false
	}
	delete(p.byKey, d.key)
	if p.runs[d.run]--; p.runs[d.run] == 0 {
		delete(p.runs, d.run)
	}
	t, l := p.target[d.Target], queueKey{d.Target, d.Room}
	if d.run == p.own {
		t.count, t.bytes = t.count-1, t.bytes-len(d.body)
	}
	q := p.queues[l]
	i := slices.Index(q.waiting, d)
	q.waiting, q.moved = slices.Delete(q.waiting, i, i+1), now
	if len(q.waiting) == 0 && q.sending == nil {
		delete(p.queues, l)
	}
	p.schedule(q)
	return true
}

// schedule pushes a queue's next delivery onto the target's heap, if this node is responsible for it.
func (p *scheduler) schedule(q *queue) {
	next := p.nextInQueue(q)
	if next.delivery != nil && !next.is(q.planned) {
		heap.Push(&p.target[next.Target].due, next)
	}
	q.planned = next
}

// scheduleOvertaken pushes an overtaken delivery onto the target's heap, if this node is responsible for it.
func (p *scheduler) scheduleOvertaken(d *delivery) {
	if p.mine[d.run] && !d.sending {
		heap.Push(&p.target[d.Target].overtaken, entry{d.due, d})
	}
}

// expire removes deliveries of other nodes whose records have expired, so that the next events of
// those rooms do not wait for them.
func (p *scheduler) expire(now time.Time) {
	for _, d := range p.byKey {
		if !p.mine[d.run] && !now.Before(d.expiresAt()) {
			p.remove(d, now)
		}
	}
}

// pruneTargets removes the per-recording targets that have no pending events.
func (p *scheduler) pruneTargets() {
	used := make(map[string]bool)
	for l := range p.queues {
		used[l.target] = true
	}
	for id, t := range p.target {
		if t.perEgress && t.busy == 0 && !used[id] {
			delete(p.target, id)
		}
	}
}

// setRuns sets the runs whose events this node delivers.
func (p *scheduler) setRuns(mine map[string]bool) {
	before := p.mine
	p.mine = mine
	for _, q := range p.queues {
		for _, d := range q.waiting {
			if d.overtaken && !before[d.run] {
				p.scheduleOvertaken(d)
			}
		}
		p.schedule(q)
	}
}

// next returns the deliveries to start now; the caller must call done for each. It also returns when to call next again
// if nothing happens in the meantime; zero means never. Both heaps may contain stale entries, which next skips.
func (p *scheduler) next(now time.Time) (start []*delivery, nextAt time.Time) {
	for _, t := range p.target {
		for t.busy < maxParallel && t.busyOvertaken < maxOvertaken {
			e, at := t.overtaken.popDue(now)
			if nextAt = earlier(nextAt, at); e.delivery == nil {
				break
			}
			if d := e.delivery; p.byKey[d.key] == d && !d.sending && p.mine[d.run] && d.due.Equal(e.at) {
				d.sending = true
				t.busy, t.busyOvertaken = t.busy+1, t.busyOvertaken+1
				start = append(start, d)
			}
		}
		for t.busy < maxParallel {
			e, at := t.due.popDue(now)
			if nextAt = earlier(nextAt, at); e.delivery == nil {
				break
			}
			if q := p.queues[queueKey{e.Target, e.Room}]; q != nil && q.planned.is(e) {
				q.sending, q.planned = e.delivery, entry{}
				e.sending = true
				t.busy++
				start = append(start, e.delivery)
			}
		}
	}
	return start, nextAt
}

// done records the outcome of an attempt. It reports whether the delivery will be retried and, if not, whether the
// caller still has to delete its record.
func (p *scheduler) done(d *delivery, a outcome, now time.Time, random float64) (retry, ended bool) {
	t, q := p.target[d.Target], p.queues[queueKey{d.Target, d.Room}]
	d.sending = false
	t.busy--
	inOrder := q != nil && q.sending == d
	if inOrder {
		q.sending = nil
	} else {
		t.busyOvertaken--
	}
	d.due = now.Add(backoff(d.tries, random))
	d.tries++
	retry = t.shouldRetry(d, a, now) || a != accepted && !p.mine[d.run] // only the reporting node gives up on an event
	pending := p.byKey[d.key] == d
	if pending && a == accepted {
		p.overtake(d, now)
	}
	if pending && !retry {
		return false, p.remove(d, now)
	}
	if pending && d.overtaken {
		p.scheduleOvertaken(d)
	} else if pending && inOrder {
		p.noteFailure(q, d, now)
	}
	if inOrder && len(q.waiting) == 0 {
		delete(p.queues, queueKey{d.Target, d.Room})
	} else if inOrder {
		p.schedule(q)
	}
	return retry, false
}

// shouldRetry reports whether an event should be sent again after the given outcome.
func (t *target) shouldRetry(d *delivery, a outcome, now time.Time) bool {
	switch a {
	case accepted:
		delete(t.givenUp, d.Event)
		return false
	case refused:
		return false
	case unknown:
		if d.firstUnknown.IsZero() {
			d.firstUnknown = now
		}
		if t.givenUp[d.Event] >= maxGivenUp {
			return false
		}
		if !d.due.Before(d.firstUnknown.Add(unknownRetryWindow)) {
			t.givenUp[d.Event]++
			return false
		}
	}
	return d.due.Before(d.at().Add(retryWindow))
}

// idle reports whether there is nothing to do until the next retry.
func (p *scheduler) idle(now time.Time) bool {
	for _, t := range p.target {
		if t.busy > 0 || t.due.ready(now) || t.overtaken.ready(now) {
			return false
		}
	}
	return true
}

// waiting counts the deliveries that this node has to make.
func (p *scheduler) waiting() (n int) {
	for run := range p.mine {
		n += p.runs[run]
	}
	return n
}

// hasOtherRuns reports whether any pending event was reported by another run.
func (p *scheduler) hasOtherRuns() bool {
	_, own := p.runs[p.own]
	return len(p.runs) > 1 || len(p.runs) == 1 && !own
}
