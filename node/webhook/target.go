package webhook

import "time"

const (
	// maxParallel limits the concurrent requests of one node to one target. maxOvertaken limits how many of those may be
	// for events that the target rejected while accepting later ones.
	maxParallel  = 16
	maxOvertaken = 4
	// maxGivenUp is how many consecutive events of one type may end with the outcome "unknown" before further events of
	// that type are no longer retried. Such a target evidently does not handle the type, and retrying each event would
	// block its room.
	maxGivenUp = 5
	// downRooms is how many rooms must fail consecutively for a target to count as down. With fewer rooms, their
	// retries add up to only a few requests per second.
	downRooms = 50
	// downInterval is the minimum time between a node's retries to a target that is down, regardless of how many rooms
	// are waiting. A room's first attempt is exempt, because the target may be failing only for the other rooms.
	downInterval = time.Second
)

// target is the state of one target on this node.
type target struct {
	// Each active queue has its next delivery in one of the first three heaps. All four may contain stale entries.
	probes, untried, retries, overtaken dueHeap

	perEgress     bool // belongs to a recording; removed after its last event
	held          usage
	busy          int            // requests in flight
	busyOvertaken int            // in-flight requests for overtaken events
	retryNext     bool           // it is a retry's turn, not a first attempt's
	relayed       bool           // the last response came through another node
	expeditedAt   time.Time      // time of the last expedited retry
	acceptedAt    time.Time      // when the target last accepted an event
	givenUp       map[string]int // consecutive events dropped with outcome "unknown", by type

	streak      int       // sequence number of the current failure streak, starting at 1
	failedRooms int       // rooms that have failed in the current streak
	retriedAt   time.Time // when the last retry started
}

func newTarget(perEgress bool) *target {
	return &target{perEgress: perEgress, givenUp: make(map[string]int), streak: 1}
}

func (t *target) down() bool { return t.failedRooms >= downRooms }

// take returns a delivery that may start now. If there is none, it returns the time at which to call it again; zero
// means only after an attempt ends or an event is added.
func (t *target) take(now time.Time) (d *delivery, nextAt time.Time) {
	if t.busy >= maxParallel {
		return nil, time.Time{}
	}
	for t.probes.prune(entry.planned); len(t.probes) > 0; t.probes.prune(entry.planned) {
		e := t.probes.pop()
		if q := e.queue; now.Sub(e.at) > probeTimeout {
			q.probes, q.planned = 0, entry{}
			q.schedule()
			continue
		}
		return t.start(e.delivery), time.Time{}
	}
	t.untried.prune(entry.planned)
	t.retries.prune(entry.planned)
	t.overtaken.prune(entry.stillOvertaken)
	// First attempts and retries take turns, so that rooms which keep failing do not delay the others.
	heaps := []*dueHeap{&t.overtaken, &t.untried, &t.retries}
	if t.retryNext {
		heaps[1], heaps[2] = heaps[2], heaps[1]
	}
	for _, h := range heaps {
		if len(*h) == 0 || h == &t.overtaken && t.busyOvertaken >= maxOvertaken {
			continue
		}
		at := (*h)[0].at
		if t.down() && h != &t.untried {
			at = later(at, t.retriedAt.Add(downInterval))
		}
		if !at.After(now) {
			if t.retryNext = h == &t.untried; !t.retryNext {
				t.retriedAt = now
			}
			return t.start(h.pop().delivery), time.Time{}
		}
		nextAt = earlier(nextAt, at)
	}
	return nil, nextAt
}

func (t *target) start(d *delivery) *delivery {
	d.sending = true
	t.busy++
	if d.overtaken {
		t.busyOvertaken++
	} else {
		d.queue.sending, d.queue.planned = d, entry{}
	}
	return d
}

// noteOutcome tracks whether the target is down.
func (t *target) noteOutcome(q *queue, a outcome) {
	switch {
	case !a.isFailure():
		t.streak, t.failedRooms = t.streak+1, 0
	case q.failedIn != t.streak:
		q.failedIn = t.streak
		t.failedRooms++
	}
}

// shouldRetry reports whether an event should be sent again after the given outcome.
func (t *target) shouldRetry(d *delivery, a outcome, now time.Time) bool {
	switch a {
	case accepted:
		delete(t.givenUp, d.Name)
		t.acceptedAt = now
		return false
	case refused:
		return false
	case panicked:
		if d.panics++; d.panics >= maxPanics {
			return false
		}
	case unknown, disputed:
		if d.firstUnknown.IsZero() {
			d.firstUnknown = now
		}
		if t.givenUp[d.Name] >= maxGivenUp {
			return false
		}
		if a == disputed && !t.acceptedAt.After(d.firstUnknown) {
			break // only an accepted event shows that the key is not the cause
		}
		if !d.due.Before(d.firstUnknown.Add(unknownRetryWindow)) {
			t.givenUp[d.Name]++
			return false
		}
	}
	return d.due.Before(d.at().Add(retryWindow))
}
