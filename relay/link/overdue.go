package link

import (
	"math"
	"sync/atomic"
	"time"

	"maille/relay"
)

const (
	// overdueTimeout is how long probes may go unanswered on a link without recent delays. It is a quarter of the
	// audio gap of a failover, whose parts bench/e2e/lib/timings.mjs lists.
	overdueTimeout = 275 * time.Millisecond
	// Packet loss and CPU starvation cause short delays more often than long ones. The timeout is therefore at least
	// delayFactor times the longest recent delay, whose weight halves every delayHalfLife.
	delayFactor   = 5
	delayHalfLife = 15 * time.Second
)

// overdueDetector gives an early warning that the peer may have failed, well before the session ends.
type overdueDetector struct {
	probedAt atomic.Int64 // when the first probe since the peer's last packet was sent, or 0
	waited   atomic.Int64 // the time from probedAt to the peer's next packet, until update consumes it
	overdue  atomic.Int64 // the value of probedAt for which the timeout has expired, or 0
	watchers atomic.Int32
	changed  chan struct{} // capacity 1; signals a change of overdue

	// The fields below are accessed only by the maintain goroutine.
	delay, delayAt int64 // the longest recent delay, and when it occurred
}

// Overdue reports whether the peer has been silent for longer than the link's recent loss and delays can explain.
func (s *Session) Overdue() bool { return s.liveness.early.isOverdue() }

// OverdueChanged returns a channel that receives when Overdue may have changed. It supports one receiver.
func (s *Session) OverdueChanged() <-chan struct{} { return s.liveness.early.changed }

// Watch makes the session probe a silent peer more often, as it does while it has streams, until stop is called.
// Overdue then reports a failure up to 150 ms sooner.
func (s *Session) Watch() (stop func()) {
	s.liveness.early.watchers.Add(1)
	s.wake()
	return func() { s.liveness.early.watchers.Add(-1) }
}

func (d *overdueDetector) isOverdue() bool {
	at := d.overdue.Load()
	return at != 0 && at == d.probedAt.Load()
}

func (d *overdueDetector) noteProbe(now int64) { d.probedAt.CompareAndSwap(0, now) }

// noteReceived records a sign of life, and reports whether the peer was overdue.
func (d *overdueDetector) noteReceived(now int64) bool {
	at := d.probedAt.Load()
	if at == 0 || !d.probedAt.CompareAndSwap(at, 0) {
		return false
	}
	d.waited.Store(now - at)
	return d.overdue.Load() != 0
}

// update decides whether the peer is overdue, and returns when to call it again. late is how long this process was kept
// from running, and response is the slowest recent probe response time.
func (d *overdueDetector) update(now, late, response, rtt int64) (next int64) {
	recent := int64(float64(d.delay) * math.Exp2(float64(d.delayAt-now)/float64(delayHalfLife)))
	if delay := min(max(late, response-rtt, d.waited.Swap(0)-rtt), int64(downTimeout/2)); delay > recent {
		recent, d.delay, d.delayAt = delay, delay, now
	}
	at := d.probedAt.Load()
	next = at + max(int64(overdueTimeout), 2*rtt+delayFactor*recent)
	switch {
	case at == 0:
		d.setOverdue(0)
	case at == d.overdue.Load(): // only a response ends this state, even if the failover makes this process late
	case now >= next:
		d.setOverdue(at)
	default:
		d.setOverdue(0)
		return next
	}
	return relay.Never
}

func (d *overdueDetector) setOverdue(probedAt int64) {
	if d.overdue.Swap(probedAt) != probedAt {
		select {
		case d.changed <- struct{}{}:
		default:
		}
	}
}
