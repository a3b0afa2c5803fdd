// Package ring buffers the most recent packets of one encoding. The buffer lets the nearest node answer NACKs and
// replay everything since the last keyframe to a new subscriber.
//
// A ring limits the number and age of its packets, detects duplicate and late packets, and counts lost packets
// correctly despite sequence number wraparound and reordering (RFC 3550 appendix A.1). For any sequence number,
// handling a packet costs at most one pass over the ring.
package ring

import (
	"math/bits"

	"maille/relay"
)

// Verdict is the result of Put, which depends on the packet's sequence number.
type Verdict uint8

const (
	Fresh     Verdict = iota // stored: newer than all earlier packets
	Filled                   // stored: a late or retransmitted packet that fills a gap
	Duplicate                // not stored: already received
	Late                     // not stored: too old for the ring, or too far ahead
)

// maxJump is the largest forward jump in sequence numbers that is accepted within a stream (MAX_DROPOUT in RFC 3550
// appendix A.1). A larger jump restarts the ring, but only if the next packet continues from it.
const maxJump = 3000

// The ring restarts after a pause of idleTimeout nanoseconds, because the sequence numbers may have wrapped in the
// meantime. Silent speakers and unwatched encodings can pause for minutes.
const idleTimeout = 10 * 1e9

// Ring holds packets of one sequence space. It is not safe for concurrent use.
type Ring struct {
	slots []slot
	mask  int64
	age   int64 // maximum packet age in nanoseconds

	started bool
	ssrc    uint32
	arrived int64 // arrival time of the last packet
	tail    int64 // lowest extended sequence number that may still be stored
	newest  int64 // extended sequence number of the newest packet

	first    int64  // extended sequence number of the first packet since the last restart
	received uint64 // packets received since first, excluding duplicates
	lost     uint64 // packets lost before the last restart

	// suspicious is true if the last packet was out of range, and suspect is that packet's sequence number. The ring
	// restarts if the next packet continues from that number.
	suspect    uint16
	suspicious bool
}

// slot holds one packet. It keeps the sequence number after the packet expires, so that duplicates are still detected.
type slot struct {
	p       *relay.Packet
	ext     uint32 // low bits of the extended sequence number, which keep a slot at 16 bytes
	used    bool
	omitted bool // the packet was deliberately omitted upstream
}

// is reports whether the slot belongs to an extended sequence number.
func (s *slot) is(ext int64) bool { return s.used && s.ext == uint32(ext) }

// New returns a ring that holds at least size packets (rounded up to a power of two) and keeps each for at most age
// nanoseconds after its arrival.
func New(size int, age int64) *Ring {
	n := 1 << bits.Len(uint(max(size, 2)-1))
	return &Ring{slots: make([]slot, n), mask: int64(n - 1), age: age}
}

// Put stores and retains p if the verdict is Fresh or Filled. It uses p.Arrived as the current time.
func (r *Ring) Put(p *relay.Packet) Verdict {
	switch {
	case !r.started:
		r.start(p, 1<<16|int64(p.Seq))
	case p.SSRC != r.ssrc || p.Arrived-r.arrived > idleTimeout:
		r.restart(p)
	default:
		ahead := r.Extend(p.Seq) - r.newest
		if ahead == int64(p.Omitted)+1 && ahead >= int64(len(r.slots)) {
			r.restart(p) // all packets in between were omitted, and the stored ones are too old
			break
		}
		if ahead > maxJump || ahead <= -int64(len(r.slots)) {
			if !r.suspicious || p.Seq != r.suspect+1 {
				r.suspect, r.suspicious = p.Seq, true
				return Late
			}
			r.restart(p)
			break
		}
		r.suspicious = false
		return r.place(p, r.newest+ahead)
	}
	r.store(p, r.newest)
	return Fresh
}

func (r *Ring) place(p *relay.Packet, ext int64) Verdict {
	s := &r.slots[ext&r.mask]
	switch {
	case !s.is(ext):
		r.received++
	case !s.omitted:
		return Duplicate
	}
	verdict := Filled
	if ext > r.newest {
		r.newest, verdict = ext, Fresh
	}
	r.first = min(r.first, ext)
	r.tail = min(r.tail, ext)
	r.store(p, ext)
	return verdict
}

func (r *Ring) store(p *relay.Packet, ext int64) {
	s := &r.slots[ext&r.mask]
	if s.p != nil {
		s.p.Release()
	}
	p.Retain()
	r.arrived = max(r.arrived, p.Arrived)
	*s = slot{p: p, ext: uint32(ext), used: true}
	r.omit(ext, int64(p.Omitted))
	r.expire(p.Arrived)
}

// omit marks the n sequence numbers before ext as deliberately omitted.
func (r *Ring) omit(ext, n int64) {
	for i := int64(1); i <= n && ext-i >= r.first && ext-i > r.newest-int64(len(r.slots)); i++ {
		s := &r.slots[(ext-i)&r.mask]
		if s.is(ext - i) {
			return // the earlier sequence numbers were already marked when this slot was filled
		}
		if s.p != nil {
			s.p.Release()
		}
		*s = slot{ext: uint32(ext - i), used: true, omitted: true}
		r.received++
	}
}

// expire releases packets that exceed the maximum age or whose sequence numbers are too far behind the newest one.
func (r *Ring) expire(now int64) {
	reach := r.newest - r.mask
	for n := 0; r.tail < reach && n < len(r.slots); n++ {
		r.drop(r.tail)
		r.tail++
	}
	r.tail = max(r.tail, reach)
	r.ReleaseBefore(now - r.age)
}

// ReleaseBefore releases packets in sequence order, up to the first one that arrived at time t or later. It keeps the
// newest packet. Duplicates of released packets are still detected.
func (r *Ring) ReleaseBefore(t int64) {
	for ; r.tail < r.newest; r.tail++ {
		s := &r.slots[r.tail&r.mask]
		if s.is(r.tail) && s.p != nil && s.p.Arrived >= t {
			return
		}
		r.drop(r.tail)
	}
}

func (r *Ring) drop(ext int64) {
	if s := &r.slots[ext&r.mask]; s.is(ext) && s.p != nil {
		s.p.Release()
		s.p = nil
	}
}

func (r *Ring) start(p *relay.Packet, ext int64) {
	r.started, r.ssrc, r.suspicious = true, p.SSRC, false
	r.newest, r.tail, r.first, r.received = ext, ext, ext, 1
}

// restart starts a new sequence space at p. The new extended sequence numbers are far from the old ones, so no slot can
// match both.
func (r *Ring) restart(p *relay.Packet) {
	lost := r.Lost()
	r.Clear()
	r.lost = lost
	r.start(p, (r.newest>>16+2)<<16|int64(p.Seq))
}

// Get returns the packet with the given sequence number, or nil if it is not stored. The caller must release the
// packet.
func (r *Ring) Get(seq uint16) *relay.Packet {
	s := r.slot(seq)
	if s == nil || s.p == nil {
		return nil
	}
	s.p.Retain()
	return s.p
}

// Lacks reports whether the packet is within the ring's range but never arrived, which makes it worth a NACK.
func (r *Ring) Lacks(seq uint16) bool {
	if !r.started {
		return false
	}
	behind := r.newest - r.Extend(seq)
	return behind > 0 && behind <= r.mask && r.slot(seq) == nil
}

func (r *Ring) slot(seq uint16) *slot {
	if !r.started {
		return nil
	}
	ext := r.Extend(seq)
	if s := &r.slots[ext&r.mask]; s.is(ext) {
		return s
	}
	return nil
}

// Omitted reports whether the packet was deliberately omitted upstream.
func (r *Ring) Omitted(seq uint16) bool {
	s := r.slot(seq)
	return s != nil && s.omitted
}

// Extend returns the extended sequence number of a recent packet. It is positive, and increases across restarts.
func (r *Ring) Extend(seq uint16) int64 { return relay.ExtendSeq(r.newest, seq) }

// Newest returns the newest sequence number. It returns false if no packet has arrived yet.
func (r *Ring) Newest() (uint16, bool) { return uint16(r.newest), r.started }

// Lost returns the number of packets between the first and the newest that never arrived, for any reason.
func (r *Ring) Lost() uint64 {
	if !r.started {
		return r.lost
	}
	return r.lost + uint64(r.newest-r.first+1) - r.received
}

// Clear releases all packets but keeps the counters.
func (r *Ring) Clear() {
	for i := range r.slots {
		if p := r.slots[i].p; p != nil {
			p.Release()
		}
		r.slots[i] = slot{}
	}
}
