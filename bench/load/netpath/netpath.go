// Package netpath models a network path. For each packet it determines the arrival time, or the reason why the packet
// is dropped. It reads no clock and sends nothing, so both the simulated network in bench/sim and the emulated one in
// bench/load/wan can use it.
package netpath

import (
	"cmp"
	"math"
	"math/rand/v2"
	"time"
)

// Path describes one direction of a network path. The zero value has no loss and no delay.
type Path struct {
	// Delay is the one-way delay, excluding queueing.
	Delay time.Duration
	// Jitter is the maximum additional delay. It is random for each packet, but packets of the same flow stay in order.
	Jitter time.Duration
	// Loss is the fraction of packets that are lost, 0 to 1.
	Loss float64
	// Burst is the mean number of consecutive packets lost, in a Gilbert-Elliott model that drops every packet in its
	// bad state. If it is 1 or less, losses are independent.
	Burst float64
	// BitErrors is the fraction of packets of DefaultMTU bytes that are lost to bit errors. Smaller ones are hit less.
	BitErrors float64
	// Reorder is the fraction of the packets over ReorderAbove bytes that get an extra delay, so that later packets
	// overtake them. The delay is ReorderDelay, or else random and up to 5 ms.
	Reorder      float64
	ReorderAbove int
	ReorderDelay time.Duration
	// Duplicate is the fraction of packets that arrive twice.
	Duplicate float64
	// Rate is the bandwidth in bits per second, including IP headers. 0 means unlimited.
	Rate float64
	// Queue is the size of the bottleneck queue in bytes. Packets that do not fit are dropped. 0 means 100 ms at Rate,
	// but at least ten full-size packets.
	Queue int
	// MTU is the size of the largest IP packet; 0 means 1500. Larger packets are dropped
	// without an ICMP message, as on paths that filter ICMP.
	MTU int
}

// Damaged returns the fraction of the packets of a size, in bytes, that are lost to bit errors.
func (p *Path) Damaged(size int) float64 {
	return 1 - math.Pow(1-p.BitErrors, float64(size)/DefaultMTU)
}

// DefaultMTU is the default for Path.MTU, in bytes.
const DefaultMTU = 1500

const (
	minQueue        = 10 * DefaultMTU
	maxReorderDelay = 5 * time.Millisecond
)

// Pipe is a Path with its queue. All Flows that use it share its bit rate.
type Pipe struct {
	Path
	busyUntil int64 // when the last queued bit will have been sent
}

// NewPipe returns a path with an empty queue.
func NewPipe(p Path) *Pipe {
	if p.MTU == 0 {
		p.MTU = DefaultMTU
	}
	if p.Queue == 0 {
		p.Queue = max(int(p.Rate/8/10), minQueue)
	}
	return &Pipe{Path: p}
}

// Waiting returns the queueing delay of a packet sent at the given time.
func (p *Pipe) Waiting(now int64) time.Duration { return time.Duration(max(0, p.busyUntil-now)) }

// Fate is the outcome for a packet.
type Fate int

const (
	Arrives  Fate = iota
	Lost          // because of Path.Loss
	Overflow      // the queue was full
	TooBig        // larger than the MTU
)

// Flow is the state shared by the packets from one endpoint to another. Its random decisions depend only on its own
// generator.
type Flow struct {
	rng  *rand.Rand
	bad  bool  // state of the Gilbert-Elliott model
	last int64 // latest arrival so far; later packets do not arrive before it
}

// NewFlow returns a flow whose random decisions are determined by seed and flow.
func NewFlow(seed, flow uint64) Flow { return Flow{rng: rand.New(rand.NewPCG(seed, flow))} }

// Lost decides whether the next packet is lost.
func (f *Flow) Lost(p *Pipe) bool {
	if p.Loss <= 0 {
		return false
	}
	if p.Burst <= 1 || p.Loss >= 1 {
		return f.rng.Float64() < p.Loss
	}
	leave := 1 / p.Burst
	if f.bad {
		f.bad = f.rng.Float64() >= leave
	} else {
		f.bad = f.rng.Float64() < leave*p.Loss/(1-p.Loss)
	}
	return f.bad
}

// Twice decides whether the next packet is duplicated.
func (f *Flow) Twice(p *Pipe) bool { return p.Duplicate > 0 && f.rng.Float64() < p.Duplicate }

// Flight returns how long a packet travels after it has left the queue, in nanoseconds.
func (f *Flow) Flight(p *Pipe) int64 {
	d := int64(p.Delay)
	if j := int64(p.Jitter); j > 0 {
		d += f.rng.Int64N(j)
	}
	return d
}

// Carry returns the arrival time and fate of a packet sent at now. Times are in nanoseconds, and size is the IP packet
// size in bytes.
func (f *Flow) Carry(p *Pipe, now int64, size int) (int64, Fate) {
	switch {
	case size > p.MTU:
		return 0, TooBig
	case f.Lost(p), p.BitErrors > 0 && f.rng.Float64() < p.Damaged(size):
		return 0, Lost
	}
	leaves := now
	if p.Rate > 0 {
		p.busyUntil = max(p.busyUntil, now)
		if waiting := float64(p.busyUntil-now) * p.Rate / 8e9; int(waiting)+size > p.Queue {
			return 0, Overflow
		}
		p.busyUntil += int64(float64(size) * 8e9 / p.Rate)
		leaves = p.busyUntil
	}
	at := leaves + f.Flight(p)
	if p.Reorder > 0 && size > p.ReorderAbove && f.rng.Float64() < p.Reorder {
		return at + cmp.Or(int64(p.ReorderDelay), f.rng.Int64N(int64(maxReorderDelay))), Arrives
	}
	f.last = max(f.last, at)
	return f.last, Arrives
}
