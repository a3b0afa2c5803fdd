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

// levelDetector finds out whether the delay is level.
type levelDetector struct {
	slotStart int64 // a send time
	minimums  [levelSlots]int64
	slots     int // that are complete
	// base is the minimum delay of the latest complete slots, and level is set if they agree.
	base  int64
	level bool
}

func newLevelDetector(sent, delay int64) levelDetector {
	return levelDetector{slotStart: sent, minimums: [levelSlots]int64{delay}}
}

// add records the minimum delay of a report. It reports whether that has completed a slot.
func (d *levelDetector) add(sent, delay int64) bool {
	if sent-d.slotStart < levelSlot {
		d.minimums[d.slots%levelSlots] = min(d.minimums[d.slots%levelSlots], delay)
		return false
	}
	d.slots++
	d.base = slices.Min(d.minimums[:])
	d.level = d.slots >= levelSlots && slices.Max(d.minimums[:])-d.base <= levelTolerance
	d.slotStart, d.minimums[d.slots%levelSlots] = sent, delay
	return true
}

// decreaseReview observes the delay after the first decrease of an overuse.
type decreaseReview struct {
	open          bool    // until the queue has drained
	cap, capacity float64 // before the decrease
	start         int64   // a send time
	delay         levelDetector
}

// startReview must be called before a decrease.
func (e *Estimator) startReview() {
	if e.client.start == 0 && !e.review.open {
		e.review = decreaseReview{
			open: true, cap: e.cap, capacity: e.capacity, start: e.newest, delay: newLevelDetector(e.newest, e.delay),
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
	completed := r.delay.add(e.newest, e.delay)
	level := completed && r.delay.level && e.newest-r.start < levelTimeout
	// A full buffer is level too, for as long as traffic beyond the cap makes it overflow.
	overflowing := e.lossy && e.rate.recent() > overflowShare*e.cap*(1-loss)
	if !level || overflowing {
		return
	}
	e.rebase(now, r.delay.base)
	e.cap, e.capacity, r.open = r.cap, r.capacity, false
	e.queue, e.limit, e.overuseCount, e.cuts = 0, queueLimit, 0, 0
}

// rebase makes a delay that of the empty path.
func (e *Estimator) rebase(now, base int64) {
	e.base, e.transit = minWindow{}, transit{}
	e.base.add(now, base)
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

// reorderingReview observes the delay while withoutReordering corrects it. The extent of reordering is remembered for
// seconds, and hides a longer path for that long.
type reorderingReview struct {
	extent int64 // at the previous report
	delay  levelDetector
}

// reviewReordering keeps a delay that was hidden, and has stayed level without loss, from counting as a new queue when
// the extent falls. A queue would have grown or overflowed in that time, because it has not lowered the rate.
func (e *Estimator) reviewReordering(now int64, loss float64) {
	r := &e.reordered
	if r.extent == 0 {
		r.delay = newLevelDetector(e.newest, e.delay)
	}
	r.delay.add(e.newest, e.delay)
	hidden := e.queue <= queueLimit && r.delay.base-e.base.minimum() > queueLimit
	if r.extent-e.reordering > levelTolerance && hidden && r.delay.level && loss < minOverflowLoss {
		e.rebase(now, r.delay.base)
	}
	r.extent = e.reordering
}
