package bwe

import "time"

// Loss describes an interval in which datagrams were lost on a path between nodes. A shallow buffer overflows before
// its delay reaches queueLimit, so loss is its only signal.
type Loss struct {
	Since    int64   // send time of the first datagram
	Fraction float64 // of the datagrams
	Overflow bool    // the losses followed the slowest datagrams, which random loss does not
	// BeforeLoss is the median delay (Sample.Arrived minus Sample.Sent) of the datagrams before the lost ones, and
	// Typical is that of all datagrams.
	BeforeLoss, Typical int64
}

const (
	// overflowCut is the multiplicative decrease. It is milder than NewReno's, because the cap also grows more slowly.
	overflowCut = 0.85
	// Above saturatedLoss, the receive rate is the path's capacity. Below it, only bursts may have overflowed the
	// buffer, so the cap first paces them at burstAllowance times the receive rate.
	saturatedLoss  = 0.05
	burstAllowance = 1.3
	// The depth of a buffer is remembered for bufferMemory after it last overflowed.
	bufferMemory = int64(30 * time.Second)
	// Evenly paced datagrams all find a buffer full, and a policer has no buffer at all. At a known depth, loss above
	// minOverflowLoss therefore counts as an overflow, until maxVainCuts decreases in a row have been followed by more
	// loss within vainTime or, on a thin link, within vainBytes.
	minOverflowLoss = 0.01
	maxVainCuts     = 2
	vainTime        = int64(200 * time.Millisecond)
	vainBytes       = 200 * fullPacket
)

// buffer is what is known about the bottleneck's buffer.
type buffer struct {
	depth        int64 // queueing delay at which it overflows; 0 if unknown
	overflowedAt int64
	vainCuts     int
	depthAtLimit int64 // queueing delay when Limit was called
}

// overflowed updates the depth and reports whether the buffer caused the loss. base is the path's minimum delay, and
// cutAt is when the cap was last lowered. rate is the receive rate.
func (b *buffer) overflowed(now int64, l Loss, base, cutAt int64, rate float64) bool {
	if now-b.overflowedAt > bufferMemory {
		b.depth = 0
	}
	depth := max(l.BeforeLoss-base, 1)
	switch {
	case l.Overflow && depth >= b.depth/2: // a much shorter queue means random loss after an overflow
		b.depth, b.vainCuts = depth, 0
	case b.depth == 0 || l.Typical-base < b.depth*3/4 || l.Fraction < minOverflowLoss || l.Since < cutAt:
		return false
	case l.Since-cutAt > vainTime && float64(l.Since-cutAt)/1e9*rate > vainBytes:
		b.vainCuts = 0
	case b.vainCuts+1 < maxVainCuts:
		b.vainCuts++
	default:
		*b = buffer{}
		return false
	}
	b.overflowedAt = now
	return true
}

// NoteLoss lowers the cap if a full buffer caused the loss, at most once per round trip. A deep buffer is left to the
// delay-based control.
func (e *Estimator) NoteLoss(now int64, l Loss) {
	overflowed := e.ready && e.buffer.overflowed(now, l, e.base.minimum(), e.ignoreUntil, e.rate.mean())
	if !overflowed || e.buffer.depth > queueLimit || l.Since < e.ignoreUntil {
		return
	}
	rate := e.rate.mean()
	if l.Fraction < saturatedLoss {
		rate *= burstAllowance
	}
	if e.cap > 0 {
		rate = min(rate, e.cap)
	}
	e.cap = max(overflowCut*rate, e.floor())
	e.capacity, e.limited = e.cap, false
	e.cutAt, e.fullAt, e.ignoreUntil = now, now, now
}

// ConfirmLimit records that Limit has ended the loss, which the send rate had therefore caused.
func (e *Estimator) ConfirmLimit(now int64) {
	e.buffer = buffer{depth: max(e.buffer.depthAtLimit, 1), overflowedAt: now}
}

// Buffer returns the queueing delay at which the path overflows, or 0 if that is unknown. While Limit tests for a
// policer, it assumes the shallowest buffer.
func (e *Estimator) Buffer() time.Duration {
	if e.limited {
		return 1
	}
	return time.Duration(e.buffer.depth)
}
