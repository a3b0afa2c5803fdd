package path

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/relay"
	"maille/relay/bwe"
	"maille/relay/wire"
)

// Overhead is the number of bytes that QUIC adds to a datagram: header byte, connection ID, packet number, frame type
// and tag.
const Overhead = 1 + 4 + 2 + 1 + 16

// FullPacket is the size of the largest datagram, including overhead.
const FullPacket = wire.MaxDatagram + Overhead

// lossGain makes lossRate an average over about 500 datagrams.
const lossGain = 1.0 / 500

// lossMemory is how long an idle link keeps reporting its loss.
const lossMemory = int64(time.Minute)

// A datagram counts as lost only after one that was sent reorderTime later has arrived. A busy link's lanes overtake
// each other, and its reports come in several parts.
const reorderTime = int64(40 * time.Millisecond)

// maxLate is the largest plausible number of late datagrams between two reports.
const maxLate = 1 << 14

// Sent tracks sent datagrams until the peer reports on them, and estimates the path's properties from those reports.
type Sent struct {
	// Arrived and Lost count the datagrams that the peer reported as received and as lost.
	Arrived, Lost atomic.Uint64

	mu   sync.Mutex // guards the fields below
	log  sentLog
	low  uint64 // all earlier datagrams have been reported or declared lost
	late uint16 // the peer's count of datagrams that arrived too late for any report

	sizer         sizer
	estimate      bwe.Estimator
	overflow      overflowDetector
	reordering    reordering
	large         largeLoss
	newestArrived int64 // send time of the newest datagram that has arrived
	lastDelay     int64 // its one-way delay, including the offset between the clocks
	samples       []bwe.Sample
	clock         unwrapper
	lossRate      float64       // recent fraction of lost datagrams
	rateLimit     atomic.Uint64 // the estimator's cap in bytes per second, as math.Float64bits
	bufferTime    atomic.Int64  // the result of Buffer
	lossBits      atomic.Uint64 // lossRate as math.Float64bits
}

// RateCap returns the link's rate limit in bytes per second, or 0 if it is unlimited.
func (g *Sent) RateCap() float64 { return math.Float64frombits(g.rateLimit.Load()) }

func (g *Sent) State() (loss float64, queue time.Duration, cap float64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.lossRate, g.estimate.Queue(), g.estimate.Cap()
}

// Delivered returns the rate at which data reaches the peer, in bytes per second.
func (g *Sent) Delivered() float64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.estimate.Delivered()
}

// LimitRate limits the link to the current delivered rate.
func (g *Sent) LimitRate(now int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.estimate.Limit(now)
	g.publish()
}

// ConfirmLimit records that LimitRate has ended the loss.
func (g *Sent) ConfirmLimit(now int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.estimate.ConfirmLimit(now)
}

// publish makes the estimate available without the lock.
func (g *Sent) publish() {
	g.rateLimit.Store(math.Float64bits(g.estimate.Cap()))
	g.bufferTime.Store(int64(g.estimate.Buffer()))
}

// LiftLimit removes the limit set by LimitRate.
func (g *Sent) LiftLimit() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.estimate.Unlimit()
	g.publish()
}

// Expire removes a rate limit whose cause has long ended, and forgets the loss of a link that has become idle.
func (g *Sent) Expire(now int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.log.ring != nil && now-g.log.at(g.log.next-1).at > lossMemory {
		g.lossRate = 0
		g.lossBits.Store(0)
	}
	g.estimate.Expire(now)
	g.publish()
}

// Buffer returns the queueing delay at which the path last overflowed, or 0.
func (g *Sent) Buffer() time.Duration { return time.Duration(g.bufferTime.Load()) }

// Loss returns the recent fraction of lost datagrams.
func (g *Sent) Loss() float64 { return math.Float64frombits(g.lossBits.Load()) }

// unwrapper converts the peer's wrapping 32-bit tick count to a 64-bit time in nanoseconds.
// It predicts the count from the local clock, because a link can be idle for more than half of the count's range.
type unwrapper struct {
	offset  int64 // the peer's extended count minus the local count
	started bool
}

func (u *unwrapper) at(tick uint32, now int64) int64 {
	local := now / wire.Tick
	if !u.started {
		u.started, u.offset = true, 1<<32+int64(tick)-local
	}
	extended := relay.ExtendTimestamp(local+u.offset, tick)
	u.offset = extended - local
	return extended * wire.Tick
}

// NoteSent records a datagram that was sent on a lane, and returns its link sequence number. windowed is set if it may
// have to wait for QUIC's congestion window.
func (g *Sent) NoteSent(size int, lane uint8, windowed bool, now int64) (seq uint16) {
	g.mu.Lock()
	defer g.mu.Unlock()
	number := g.log.add(sentDatagram{at: now, size: int32(size), state: pending, lane: lane, windowed: windowed}, g.low)
	g.low = max(g.low, g.log.oldest())
	g.sizer.noteSent(size-Overhead, now)
	return uint16(number)
}

// Report processes an arrival report. Each datagram appears in at least two reports, so any datagram before base that
// is still unacknowledged is considered lost.
func (g *Sent) Report(base, late uint16, arrivals []wire.Arrival, now int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	first, ok := g.extend(base, arrivals, now)
	if !ok {
		return
	}
	g.samples = g.samples[:0]
	for i, a := range arrivals[:min(uint64(len(arrivals)), g.log.next-first)] {
		if a.Got {
			g.noteArrived(first+uint64(i), a.At, now)
		}
	}
	extent, _ := g.reordering.extent(now)
	g.estimate.SetReordering(extent)
	g.settle(first, now)
	if n := late - g.late; n > 0 && n < maxLate {
		// These datagrams arrived after the last report that could have included them, and were wrongly counted as
		// lost. Those that have not been counted yet are corrected with a later report.
		n = uint16(min(uint64(n), g.Lost.Load()))
		g.late += n
		g.Lost.Add(-uint64(n))
		g.Arrived.Add(uint64(n))
		g.lossRate = max(0, g.lossRate-float64(n)*lossGain)
	}
	g.estimate.Report(now, g.lossRate, g.samples)
	g.publish()
	g.lossBits.Store(math.Float64bits(g.lossRate))
}

// extend returns the number of the datagram at which a report starts. A fast link has several datagrams with the same
// sequence number in its log. They were sent hundreds of milliseconds apart, so the arrival time tells them apart.
func (g *Sent) extend(base uint16, arrivals []wire.Arrival, now int64) (first uint64, ok bool) {
	first, ok = g.log.newestWith(base)
	got := slices.IndexFunc(arrivals, func(a wire.Arrival) bool { return a.Got })
	for ok && first >= g.log.oldest()+seqRange {
		if got < 0 {
			return 0, false
		}
		sent, offset := g.clock.at(arrivals[got].At, now)-g.lastDelay, uint64(got)
		newer := g.log.at(min(first+offset, g.log.next-1)).at
		older := g.log.at(first - seqRange + offset).at
		if g.Arrived.Load() > 0 && sent > older+(newer-older)/2 {
			break
		}
		first -= seqRange
	}
	return first, ok
}

func (g *Sent) noteArrived(number uint64, tick uint32, now int64) {
	d := g.log.at(number)
	if d.state == lost {
		g.correctLost(d)
	}
	if d.state != pending {
		return
	}
	at := g.clock.at(tick, now)
	d.state, d.delay = arrived, at-d.at
	g.compareOrder(number-1, now)
	g.compareOrder(number, now)
	g.newestArrived, g.lastDelay = max(g.newestArrived, d.at), d.delay
	g.sizer.noteArrived(int(d.size)-Overhead, d.at)
	g.Arrived.Add(1)
	g.lossRate -= g.lossRate * lossGain
	g.samples = append(g.samples, bwe.Sample{Sent: d.at, Arrived: at, Size: int(d.size), Held: d.windowed})
}

// settle declares the pending datagrams before end lost.
func (g *Sent) settle(end uint64, now int64) {
	for ; g.low < end; g.low++ {
		d := g.log.at(g.low)
		if d.state == pending {
			if g.newestArrived-d.at < reorderTime {
				return
			}
			if int(d.size)-Overhead > datagramSizes[g.sizer.index] {
				d.state = settled // a failed size probe says nothing about other datagrams
				continue
			}
			d.state = lost
			if g.sizer.noteLost(int(d.size)-Overhead, d.at, now) {
				g.lossRate = 0 // the size was just reduced, so the earlier losses do not predict further loss
			}
			g.Lost.Add(1)
			g.lossRate += (1 - g.lossRate) * lossGain
		}
		if loss, ok := g.overflow.note(d); ok {
			g.estimate.NoteLoss(now, loss)
		}
	}
}

// correctLost corrects the counters for a datagram that was counted as lost but did arrive. This happens when several
// reports are waiting for CPU time and are then processed out of order.
func (g *Sent) correctLost(d *sentDatagram) {
	d.state = settled
	g.Lost.Add(-min(1, g.Lost.Load()))
	g.Arrived.Add(1)
	g.lossRate = max(0, g.lossRate-lossGain)
}

// Clear discards the datagrams that have not been reported yet.
func (g *Sent) Clear() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range g.log.ring {
		g.log.ring[i].state = settled
	}
}

// NewPath discards all estimates, because the datagrams now take another route.
func (g *Sent) NewPath() {
	g.Clear()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.estimate, g.overflow, g.lossRate = bwe.Estimator{}, overflowDetector{}, 0
	g.reordering, g.large.rate = reordering{}, 0
	if g.sizer.index > 0 {
		g.sizer = startingSizer
	}
	g.publish()
	g.lossBits.Store(0)
}

// NoteDelay passes a transit time measurement to the estimator. The measurement must not include scheduling delays.
func (g *Sent) NoteDelay(now, delay int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.estimate.Transit(now, delay)
}
