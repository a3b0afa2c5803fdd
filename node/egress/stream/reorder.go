package stream

import (
	"slices"

	"maille/relay"
)

const (
	// lossTimeout is how long to wait for a lost packet, in nanoseconds. It allows three retransmission requests to a
	// publisher 200 ms away, plus a margin for jitter. A recording can wait longer than a client.
	lossTimeout = 700 * 1e6
	// maxDropout is the sequence number jump that indicates a restart (MAX_DROPOUT in RFC 3550 appendix A.1). After
	// longPause nanoseconds without packets, sequence numbers may have wrapped.
	maxDropout = 3000
	longPause  = 5 * 1e9
)

// reorderBuffer puts the packets of one encoding in sequence order. It does no I/O and reads no clock.
type reorderBuffer struct {
	started     bool
	ssrc        uint32
	next        uint16
	lastArrival int64
	held        []*relay.Packet // sorted by sequence number
}

// restart drops all buffered packets and makes p the next expected packet.
func (o *reorderBuffer) restart(p *relay.Packet) {
	o.clear()
	o.started, o.ssrc, o.next, o.lastArrival = true, p.SSRC, p.Seq, p.Arrived
}

func (o *reorderBuffer) clear() {
	for _, p := range o.held {
		p.Release()
	}
	o.held = o.held[:0]
}

// continues reports whether p belongs to the current sequence number space. The very next packet does so after any
// pause, because a screen share may send nothing until its next slide.
func (o *reorderBuffer) continues(p *relay.Packet) bool {
	ahead := int16(p.Seq - o.next)
	return o.started && p.SSRC == o.ssrc && ahead > -maxDropout && ahead < maxDropout && (ahead == 0 || p.Arrived-o.lastArrival < longPause)
}

// put buffers p, taking ownership of the caller's reference.
func (o *reorderBuffer) put(p *relay.Packet) {
	o.lastArrival = max(o.lastArrival, p.Arrived)
	at, found := slices.BinarySearchFunc(o.held, p, func(a, b *relay.Packet) int { return int(int16(a.Seq - b.Seq)) })
	if found || int16(p.Seq-o.next) < 0 {
		p.Release()
		return
	}
	o.held = slices.Insert(o.held, at, p)
}

// pop returns the next packet, which the caller must release, or nil if it has not arrived yet. lost indicates that
// earlier packets were given up on.
func (o *reorderBuffer) pop(now int64) (p *relay.Packet, lost bool) {
	if len(o.held) == 0 {
		return nil, false
	}
	p = o.held[0]
	if gap := p.Seq - o.next; gap > p.Omitted {
		if now-p.Arrived < lossTimeout {
			return nil, false
		}
		lost = true
	}
	o.held = slices.Delete(o.held, 0, 1)
	o.next = p.Seq + 1
	return p, lost
}

// missing returns the sequence numbers that are still outstanding.
func (o *reorderBuffer) missing() (out []uint16) {
	next := o.next
	for _, p := range o.held {
		for ; next != p.Seq-min(p.Omitted, p.Seq-next); next++ {
			out = append(out, next)
		}
		next = p.Seq + 1
	}
	return out
}
