package segment

import (
	"cmp"
	"slices"
	"time"
)

const (
	// reorderTimeout is how long packets wait for a missing one. It covers a retransmission within a continent.
	reorderTimeout = 120 * time.Millisecond
	// reorderLimit is the number of packets that may wait: reorderTimeout of the shortest Opus frames.
	reorderLimit = 48
	// restartTimeout is how long only old sequence numbers must arrive to be taken for a new stream.
	restartTimeout = 500 * time.Millisecond
	// clockRate is the RTP clock rate of Opus, in Hz.
	clockRate = 48000
)

// packet is a Packet with its place in the stream.
type packet struct {
	Packet
	arrival  time.Time
	date     time.Time // see backlog
	duration time.Duration
	// gap is the missing audio before the packet, up to pauseDuration. It is DTX unless afterLoss is true.
	gap       time.Duration
	afterLoss bool
}

func (p packet) span() time.Duration { return p.gap + p.duration }

// reorderBuffer sorts packets by sequence number, and drops duplicates and late packets.
type reorderBuffer struct {
	waiting       []packet
	nextSeq       uint16
	nextTimestamp uint32
	accepted      time.Time // arrival of the latest packet that was not dropped
}

func (b *reorderBuffer) push(p Packet, now time.Time) {
	duration := opusDuration(p.Payload)
	if duration == 0 {
		return
	}
	old := int16(p.Seq-b.nextSeq) < 0
	switch {
	case b.accepted.IsZero(), old && now.Sub(b.accepted) > restartTimeout:
		*b = reorderBuffer{nextSeq: p.Seq, nextTimestamp: p.Timestamp}
	case old:
		return
	}
	i, duplicate := slices.BinarySearchFunc(b.waiting, p.Seq, func(w packet, seq uint16) int {
		return cmp.Compare(w.Seq-b.nextSeq, seq-b.nextSeq)
	})
	if !duplicate {
		p.Payload = slices.Clone(p.Payload)
		b.waiting = slices.Insert(b.waiting, i, packet{Packet: p, arrival: now, duration: duration})
		b.accepted = now
	}
}

// pop returns the next packet, unless it follows a missing one and has waited for less than timeout.
func (b *reorderBuffer) pop(now time.Time, timeout time.Duration) (packet, bool) {
	if len(b.waiting) == 0 {
		return packet{}, false
	}
	p := b.waiting[0]
	p.afterLoss = p.Seq != b.nextSeq
	if p.afterLoss && max(0, now.Sub(p.arrival)) < timeout && len(b.waiting) <= reorderLimit {
		return packet{}, false
	}
	b.waiting = slices.Delete(b.waiting, 0, 1)
	gap := time.Duration(int32(p.Timestamp-b.nextTimestamp)) * time.Second / clockRate
	p.gap = max(0, min(gap, pauseDuration)).Truncate(minOpusDuration)
	b.nextSeq, b.nextTimestamp = p.Seq+1, p.Timestamp+uint32(p.duration*clockRate/time.Second)
	return p, true
}
