package forward

import (
	"slices"
	"sync"
	"time"
)

const (
	// queueLimit is the number of lines that wait for a collector: about 8 MB, or the joins and leaves of 8,000
	// participants. Newer lines are dropped. Gaps do not count, but no two of them are adjacent.
	queueLimit = 16384
	// maxLineSize leaves room for a header within the 8,096 bytes that rsyslog accepts by default. It splits a longer
	// message in two, and the second would start with a user's text.
	maxLineSize = 7600
)

// Drops counts dropped lines by reason.
type Drops struct {
	QueueFull, TooLarge uint64
	// Shutdown counts the lines that were not delivered when the node last stopped or crashed.
	Shutdown uint64
}

// Total returns the sum over all reasons.
func (d Drops) Total() uint64 { return d.QueueFull + d.TooLarge + d.Shutdown }

// item is a line, or a gap if lost is not 0. A gap has the time and the hash of the last line that it replaces.
type item struct {
	Line
	lost   uint64
	queued time.Time // zero for a gap
}

type queue struct {
	ready chan struct{} // signals that items may not be empty

	mu       sync.Mutex // guards the fields below
	batch    []item     // taken, and not confirmed yet
	items    []item
	lines    int // the items that are not gaps
	dropped  Drops
	lastDrop time.Time
}

func newQueue() *queue { return &queue{ready: make(chan struct{}, 1)} }

func (q *queue) add(l Line) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case len(l.JSON) > maxLineSize:
		q.drop(item{Line: l, lost: 1}, &q.dropped.TooLarge)
	case q.lines >= queueLimit:
		q.drop(item{Line: l, lost: 1}, &q.dropped.QueueFull)
	default:
		q.items = append(q.items, item{Line: l, queued: time.Now()})
		q.lines++
	}
	q.signal()
}

// addShutdownGap queues the gap that the previous shutdown has left.
func (q *queue) addShutdownGap(gap item) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.drop(gap, &q.dropped.Shutdown)
}

// drop appends a gap, or extends the one at the end. The caller must hold mu.
func (q *queue) drop(gap item, counter *uint64) {
	*counter += gap.lost
	q.lastDrop = time.Now()
	start := len(q.items)
	if start > 0 && q.items[start-1].lost > 0 {
		start--
	}
	q.items = append(q.items[:start], merge(q.items[start:], []item{gap}))
}

// take returns the unconfirmed items of the last batch or, if there are none, a new batch of up to n items.
func (q *queue) take(n int) []item {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.batch) == 0 {
		n = min(n, len(q.items))
		q.batch = slices.Clone(q.items[:n])
		q.items = slices.Delete(q.items, 0, n)
		for _, it := range q.batch {
			if it.lost == 0 {
				q.lines--
			}
		}
	}
	if len(q.items) > 0 {
		q.signal()
	}
	return q.batch
}

// confirm forgets the first n items of the batch.
func (q *queue) confirm(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.batch = q.batch[n:]
}

// undelivered returns the gap that replaces all items, provided that the oldest has waited for the given time.
func (q *queue) undelivered(wait time.Duration) item {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, items := range [][]item{q.batch, q.items} {
		if len(items) > 0 && time.Since(items[0].queued) >= wait {
			return merge(q.batch, q.items)
		}
	}
	return item{}
}

func (q *queue) signal() {
	select {
	case q.ready <- struct{}{}:
	default:
	}
}

func (q *queue) empty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.items) == 0
}

func (q *queue) drops() (Drops, time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped, q.lastDrop
}
