package bwe

import (
	"slices"
	"time"
)

// A path between nodes that has become longer looks like a queue at first. But a queue responds to a lower rate, and
// distance does not: if the delay stays level after a decrease, it is the new base, and the decrease is undone.
const (
	// The delay is level if its minimums in levelSlots consecutive slots differ by at most levelTolerance. In that
	// time, even the mildest decrease drains 30 ms of a queue.
	levelSlot      = int64(150 * time.Millisecond)
	levelSlots     = 4
	levelTolerance = int64(4 * time.Millisecond)
	// levelTimeout ends the observation. A queue that only levels out later is kept full by cross traffic.
	levelTimeout = int64(2 * time.Second)
	// overflowShare is a send rate, relative to the cap, that the lag of its measurement cannot explain.
	overflowShare = 1.5
	// capTimeout is how long a cap outlasts the last decrease. One that holds traffic back causes the next much sooner.
	capTimeout = int64(time.Minute)
)

// decreaseReview observes the delay after the first decrease of an overuse.
type decreaseReview struct {
	open          bool    // until the queue has drained
	cap, capacity float64 // before the decrease
	// Times are send times.
	start, slotStart int64
	minimums         [levelSlots]int64
	slots            int // that are complete
}

// level records the minimum delay of a report, and returns the delay once that is level.
func (r *decreaseReview) level(sent, delay int64) (base int64, ok bool) {
	if sent-r.slotStart < levelSlot {
		r.minimums[r.slots%levelSlots] = min(r.minimums[r.slots%levelSlots], delay)
		return 0, false
	}
	r.slots++
	base = slices.Min(r.minimums[:])
	ok = r.slots >= levelSlots && slices.Max(r.minimums[:])-base <= levelTolerance && sent-r.start < levelTimeout
	r.slotStart, r.minimums[r.slots%levelSlots] = sent, delay
	return base, ok
}

// startReview must be called before a decrease.
func (e *Estimator) startReview() {
	if e.client.start == 0 && !e.review.open {
		e.review = decreaseReview{
			open: true, cap: e.cap, capacity: e.capacity, start: e.newest, slotStart: e.newest,
			minimums: [levelSlots]int64{e.delay},
		}
	}
}

// reviewDecrease undoes the decreases of an overuse that has turned out to be a longer path.
func (e *Estimator) reviewDecrease(now int64, loss float64) {
	r := &e.review
	r.open = r.open && e.delay-e.base.minimum() > shortQueue/2
	if !r.open {
		return
	}
	base, level := r.level(e.newest, e.delay)
	// A full buffer is level too, for as long as traffic beyond the cap makes it overflow.
	overflowing := e.lossy && e.rate.recent() > overflowShare*e.cap*(1-loss)
	if !level || overflowing {
		return
	}
	e.base, e.transit = minWindow{}, transit{}
	e.base.add(now, base)
	e.cap, e.capacity, r.open = r.cap, r.capacity, false
	e.queue, e.limit, e.overuseCount, e.cuts = 0, queueLimit, 0, 0
}

// Expire removes the cap of a path between nodes when its cause has long ended.
func (e *Estimator) Expire(now int64) {
	if now-e.cutAt > capTimeout {
		e.cap, e.capacity, e.limited, e.buffer = 0, 0, false, buffer{}
	}
}

// SetReordering gives the difference, in nanoseconds, between the delays of datagrams that overtake each other. A queue
// keeps their order, so that part of a delay is not queueing.
func (e *Estimator) SetReordering(extent int64) { e.reordering = extent }

// withoutReordering corrects the minimum delay of a report, all of whose datagrams may have taken the slower path.
func (e *Estimator) withoutReordering(minDelay int64, samples []Sample) int64 {
	if e.reordering == 0 {
		return minDelay
	}
	maxDelay := minDelay
	for _, s := range samples {
		maxDelay = max(maxDelay, s.Arrived-s.Sent)
	}
	return max(min(minDelay, maxDelay-e.reordering), e.base.minimum())
}
