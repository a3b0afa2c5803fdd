package track

import (
	"sync"
	"sync/atomic"
	"time"

	"maille/relay"
	"maille/relay/ring"
)

const (
	// Ring sizes in packets. The video ring holds two seconds at 3 Mbit/s with a margin for bursts, and the audio ring
	// holds five seconds of 20 ms frames. Packets older than ringAge are too old for retransmission or replay.
	videoRing = 1024
	audioRing = 256
	ringAge   = 2 * 1e9 // nanoseconds

	// The packets since the last keyframe are replayed to a new subscriber only if they stay within gopAge and
	// gopBytes. Otherwise it is cheaper to request a new keyframe.
	gopAge   = 2 * 1e9 // nanoseconds
	gopBytes = 256 << 10

	// sweepInterval is how often a track releases the expired packets of its paused encodings.
	sweepInterval = ringAge / 2
)

// ReplayAge is how much earlier than its subscription a sink's first video frame can have arrived.
const ReplayAge = time.Duration(gopAge)

// encoding is one simulcast stream of a track, with its own SSRC and sequence number space.
type encoding struct {
	// deliverMu is held while a packet is delivered to the sinks and during a replay, so that each sink receives
	// packets in order. It must be acquired before mu.
	deliverMu sync.Mutex
	// muted is true from the first packet dropped because of Mute until the next forwarded keyframe. It is guarded by
	// deliverMu.
	muted bool
	// Audio packets before unmutedSeq are dropped until guardUntil. deliverMu guards both.
	unmutedSeq uint16
	guardUntil int64
	// keepUntil is the time until which the ring keeps every packet for ringAge, because a sink may NACK it, or because
	// it may belong to a keyframe whose first packet is still missing. Afterwards the ring keeps only what a replay can
	// use. It is guarded by deliverMu.
	keepUntil int64

	packets, bytes, keyframes, duplicates atomic.Uint64

	mu     sync.Mutex // guards the fields below
	ring   *ring.Ring // nil before the first packet and after the track is closed
	gop    group
	cost   keyframeCost
	nacks  *upstreamNACKs // nil before the first missing packet
	closed bool
}

// group is the group of pictures (GOP) that starts at the last keyframe. Some of its packets may be missing.
type group struct {
	known     bool
	start     int64  // first extended sequence number of the keyframe
	timestamp uint32 // RTP timestamp of the keyframe
	arrived   int64  // when the keyframe arrived
	bytes     int
}

// add adds the packet with the extended sequence number seq, and reports whether it starts a new group.
func (g *group) add(p *relay.Packet, seq int64) (isNew bool) {
	if p.Keyframe {
		ahead := seq - g.start
		switch {
		case !g.known || p.Timestamp != g.timestamp && ahead > 0:
			*g = group{known: true, start: seq, timestamp: p.Timestamp, arrived: p.Arrived}
			isNew = true
		case p.Timestamp == g.timestamp && ahead < 0:
			g.start = seq // the packets of the keyframe were reordered
		}
	}
	g.bytes += len(p.Payload)
	return isNew
}

// replayable reports whether the group is recent and small enough to be replayed.
func (g *group) replayable(now int64) bool {
	return g.known && g.bytes <= gopBytes && now-g.arrived <= gopAge
}

// put stores the packet in the ring, updates the keyframe state and releases the packets that can no longer be used. The
// caller must hold deliverMu.
func (e *encoding) put(p *relay.Packet, size int) ring.Verdict {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return ring.Late
	}
	if e.ring == nil {
		e.ring = ring.New(size, ringAge)
	}
	previous, started := e.ring.Newest()
	verdict := e.ring.Put(p)
	if verdict != ring.Fresh && verdict != ring.Filled {
		return verdict
	}
	e.cost.record(p)
	if e.gop.add(p, e.ring.Extend(p.Seq)) {
		e.keyframes.Add(1)
	}
	switch {
	case !started || p.Seq != previous+1+p.Omitted:
		e.keep(p.Arrived)
	case p.Arrived <= e.keepUntil:
	case e.gop.replayable(p.Arrived):
		e.ring.ReleaseBefore(e.gop.arrived)
	default:
		e.ring.ReleaseBefore(p.Arrived)
	}
	return verdict
}

// keep makes the packets that are stored at time now stay for their full ringAge. The caller must hold deliverMu.
func (e *encoding) keep(now int64) { e.keepUntil = max(e.keepUntil, now+ringAge) }

// expire releases the packets that are older than ringAge. A ring does that itself only when it receives a packet.
func (e *encoding) expire(now int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ring != nil {
		e.ring.ReleaseBefore(now - ringAge)
	}
}

func (e *encoding) lookup(seq uint16) *relay.Packet {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ring == nil {
		return nil
	}
	return e.ring.Get(seq)
}

// misses returns the subset of seqs that should be requested from the source now.
func (e *encoding) misses(now int64, seqs []uint16) []uint16 {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ring == nil {
		return nil
	}
	var out []uint16
	for _, seq := range seqs {
		if !e.ring.Lacks(seq) {
			continue
		}
		if e.nacks == nil {
			e.nacks = new(upstreamNACKs)
		}
		if e.nacks.allow(now, e.ring.Extend(seq)) {
			out = append(out, seq)
		}
	}
	return out
}

// sinceKeyframe returns the packets since the last keyframe, oldest first. The caller must release them. It returns nil
// if there has been no keyframe, if the packets exceed gopAge or gopBytes, or if any is missing.
func (e *encoding) sinceKeyframe(now int64) []*relay.Packet {
	if e.replayBytes(now) == 0 {
		return nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ring == nil {
		return nil
	}
	newest, _ := e.ring.Newest()
	count := e.ring.Extend(newest) - e.gop.start + 1
	if count > videoRing {
		return nil
	}
	packets := make([]*relay.Packet, 0, count)
	for i := range count {
		seq := uint16(e.gop.start + i)
		p := e.ring.Get(seq)
		if p == nil && e.ring.Omitted(seq) {
			continue
		}
		if p == nil {
			for _, p := range packets {
				p.Release()
			}
			return nil
		}
		packets = append(packets, p)
	}
	return packets
}

// replayBytes returns the total size of the packets since the last keyframe, or 0 if they must not be replayed.
func (e *encoding) replayBytes(now int64) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ring == nil || !e.gop.replayable(now) {
		return 0
	}
	return e.gop.bytes
}

func (e *encoding) lost() uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ring == nil {
		return 0
	}
	return e.ring.Lost()
}

func (e *encoding) close() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.closed = true
	if e.ring != nil {
		e.ring.Clear()
		e.ring = nil
	}
}
