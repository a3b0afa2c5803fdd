package twcc

import (
	"sync/atomic"
	"time"
)

// Remembered is the number of sent packets that a History stores. Even at 4,000 packets per second, which is more than
// any client receives, a packet stays stored for one second, which covers the round trip and the feedback delay.
const Remembered = 4096

// A History starts with a small table, which is enough for a client that watches one video. It changes to the full size
// instead of overwriting a packet that is unreported and younger than reportTimeout.
const (
	smallSize     = 512
	reportTimeout = int64(5 * time.Second)
)

// Each entry packs all data about one packet into 64 bits, so that it can be accessed without a lock.
const (
	timeBits = 40 // microseconds; differences up to six days are unambiguous
	sizeBits = 12
	genBits  = 7 // upper bits of the sequence number; the lower bits index the entry

	sizeShift = timeBits
	genShift  = sizeShift + sizeBits
	lostBit   = 1 << (genShift + genBits)
	probeBit  = lostBit << 1
	setBit    = lostBit << 2
)

// History records the send times of a connection's most recent packets. Sent may be called from any goroutine, but the
// other methods from only one at a time. The zero value is ready to use.
type History struct {
	small [smallSize]atomic.Uint64
	full  atomic.Pointer[[Remembered]atomic.Uint64] // replaces small
}

func (h *History) entry(seq uint16) *atomic.Uint64 {
	if full := h.full.Load(); full != nil {
		return &full[seq%Remembered]
	}
	return &h.small[seq%smallSize]
}

// grow changes to the full table. A packet that another goroutine records meanwhile may be forgotten.
func (h *History) grow() {
	full := new([Remembered]atomic.Uint64)
	for i := range uint16(smallSize) {
		if e := h.small[i].Load(); e != 0 {
			full[(generation(e)*smallSize+i)%Remembered].Store(e)
		}
	}
	h.full.CompareAndSwap(nil, full)
}

// Sent records that a packet of size bytes was sent at time now, in nanoseconds. probe is true if the packet was sent
// only to probe for bandwidth.
func (h *History) Sent(seq uint16, now int64, size int, probe bool) {
	e := uint64(now/1000)&(1<<timeBits-1) | uint64(min(max(size, 0), 1<<sizeBits-1))<<sizeShift |
		uint64(seq/smallSize)<<genShift | setBit
	if probe {
		e |= probeBit
	}
	if h.full.Load() == nil {
		if old := h.entry(seq).Load(); old != 0 && now-unpack(old, now).Sent < reportTimeout {
			h.grow()
		}
	}
	h.entry(seq).Store(e)
}

// Packet describes a sent packet.
type Packet struct {
	Sent  int64 // nanoseconds, with microsecond precision
	Size  int   // bytes
	Probe bool
	// Lost is true if the packet was previously reported as lost.
	Lost bool
}

// Received removes and returns a packet that was reported as received. It returns false if the packet was never sent,
// is too old or was already removed.
func (h *History) Received(seq uint16, now int64) (Packet, bool) {
	at := h.entry(seq)
	e := at.Load()
	if !matches(e, seq) || !at.CompareAndSwap(e, 0) {
		return Packet{}, false
	}
	return unpack(e, now), true
}

// Missing marks a packet as lost and returns it. It returns false in the same cases as Received, and also if the packet
// was already marked. A later report may still list the packet as received.
func (h *History) Missing(seq uint16, now int64) (Packet, bool) {
	at := h.entry(seq)
	e := at.Load()
	if !matches(e, seq) || e&lostBit != 0 || !at.CompareAndSwap(e, e|lostBit) {
		return Packet{}, false
	}
	return unpack(e, now), true
}

// Unacknowledged reports whether a packet is stored and has not been reported as received. Like Sent, it may be called
// from any goroutine.
func (h *History) Unacknowledged(seq uint16) bool { return matches(h.entry(seq).Load(), seq) }

func generation(e uint64) uint16 { return uint16(e >> genShift & (1<<genBits - 1)) }

func matches(e uint64, seq uint16) bool { return e&setBit != 0 && generation(e) == seq/smallSize }

func unpack(e uint64, now int64) Packet {
	us := now / 1000
	ago := (us - int64(e)) & (1<<timeBits - 1)
	return Packet{
		Sent: (us - ago) * 1000, Size: int(e >> sizeShift & (1<<sizeBits - 1)),
		Probe: e&probeBit != 0, Lost: e&lostBit != 0,
	}
}
