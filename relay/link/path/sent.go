package path

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"maille/relay"
	"maille/relay/bwe"
	"maille/relay/wire"
)

// Overhead is the number of bytes that QUIC adds to a datagram: header byte, connection ID, packet number, frame type
// and tag. The overhead of direct datagrams is 2 bytes larger.
const Overhead = 1 + 4 + 2 + 1 + 16

// FullPacket is the size of the largest datagram, including overhead.
const FullPacket = wire.MaxDatagram + Overhead

// lossGain makes lossRate an average over about 500 datagrams.
const lossGain = 1.0 / 500

// The ring of sent datagrams initially holds half a second at 8,000 datagrams per second, and can grow to four times
// that size. Both sizes must be powers of two.
const sentLogSize, maxSentLogSize = 4096, 16384

// firstSeq is the sequence number of a link's first datagram. Receivers accept any. It is close to the wraparound so
// that even short tests cross it.
const firstSeq = 1<<16 - 20

// Sent tracks sent datagrams until the peer reports on them, and estimates the path's properties from those reports.
type Sent struct {
	// Arrived and Lost count the datagrams that the peer reported as received and as lost.
	Arrived, Lost atomic.Uint64

	mu   sync.Mutex // guards the fields below
	ring []sentDatagram
	next uint16
	low  uint16 // all earlier sequence numbers have been reported or declared lost
	late uint16 // the peer's count of datagrams that arrived too late for any report

	sizer     sizer
	estimate  bwe.Estimator
	samples   []bwe.Sample
	clock     unwrapper
	lossRate  float64       // recent fraction of lost datagrams
	rateLimit atomic.Uint64 // the estimator's cap in bytes per second, as math.Float64bits
	lossBits  atomic.Uint64 // lossRate as math.Float64bits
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
	g.rateLimit.Store(math.Float64bits(g.estimate.Cap()))
}

// LiftLimit removes the limit set by LimitRate.
func (g *Sent) LiftLimit() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.estimate.Unlimit()
	g.rateLimit.Store(math.Float64bits(g.estimate.Cap()))
}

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

type sentDatagram struct {
	at           int64
	size         int32
	seq          uint16
	state        deliveryState
	queuedInQUIC bool // QUIC had a backlog when the datagram was sent
}

// deliveryState is a datagram's status according to the peer's reports.
type deliveryState uint8

const (
	settled deliveryState = iota // delivered, or excluded from the statistics
	pending
	lost
)

// NoteSent records a sent datagram and returns its link sequence number.
func (g *Sent) NoteSent(size int, queuedInQUIC bool, now int64) (seq uint16) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ring == nil {
		g.ring, g.next, g.low = make([]sentDatagram, sentLogSize), firstSeq, firstSeq
	}
	seq = g.next
	g.next++
	if g.slot(seq).state == pending && len(g.ring) < maxSentLogSize {
		g.grow()
	}
	*g.slot(seq) = sentDatagram{at: now, size: int32(size), seq: seq, state: pending, queuedInQUIC: queuedInQUIC}
	g.sizer.noteSent(size-Overhead, now)
	if size := uint16(len(g.ring)); seq-g.low >= size {
		g.low = seq - size + 1
	}
	return seq
}

func (g *Sent) slot(seq uint16) *sentDatagram { return &g.ring[int(seq)%len(g.ring)] }

// grow doubles the ring.
func (g *Sent) grow() {
	old := g.ring
	g.ring = make([]sentDatagram, 2*len(old))
	for _, d := range old {
		*g.slot(d.seq) = d
	}
}

// Report processes an arrival report. Each datagram appears in at least two reports, so any datagram before base that
// is still unacknowledged is considered lost.
func (g *Sent) Report(base, late uint16, arrivals []wire.Arrival, now int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ring == nil {
		return
	}
	if int16(base-g.low) > 0 && int16(g.next-base) >= 0 {
		for ; g.low != base; g.low++ {
			if d := g.slot(g.low); d.state == pending && d.seq == g.low {
				d.state = lost
				if g.sizer.noteLost(int(d.size)-Overhead, d.at, now) {
					g.lossRate = 0 // the size was just reduced, so the earlier losses do not predict further loss
				}
				g.Lost.Add(1)
				g.lossRate += (1 - g.lossRate) * lossGain
			}
		}
	}
	if n := late - g.late; n > 0 && n < sentLogSize {
		// These datagrams arrived after the last report that could have included them, and were wrongly counted as
		// lost.
		g.late = late
		g.Lost.Add(-min(uint64(n), g.Lost.Load()))
		g.Arrived.Add(uint64(n))
		g.lossRate = max(0, g.lossRate-float64(n)*lossGain)
	}
	g.samples = g.samples[:0]
	for i, a := range arrivals {
		seq := base + uint16(i)
		d := g.slot(seq)
		if !a.Got || d.seq != seq {
			continue
		}
		if d.state == lost {
			g.correctLost(d)
		}
		if d.state != pending {
			continue
		}
		d.state = settled
		g.sizer.noteArrived(int(d.size)-Overhead, d.at)
		g.Arrived.Add(1)
		g.lossRate -= g.lossRate * lossGain
		g.samples = append(g.samples, bwe.Sample{Sent: d.at, Arrived: g.clock.at(a.At, now), Size: int(d.size), Held: d.queuedInQUIC})
	}
	g.estimate.Report(now, g.lossRate, g.samples)
	g.rateLimit.Store(math.Float64bits(g.estimate.Cap()))
	g.lossBits.Store(math.Float64bits(g.lossRate))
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
	for i := range g.ring {
		g.ring[i].state = settled
	}
}

// NoteQueueBound passes an upper bound on the path's queueing delay to the estimator.
func (g *Sent) NoteQueueBound(now int64, bound time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.estimate.BoundQueue(now, int64(bound))
}

// NoteDelay passes a transit time measurement to the estimator. The measurement must not include scheduling delays.
func (g *Sent) NoteDelay(now, delay int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.estimate.Transit(now, delay)
}
