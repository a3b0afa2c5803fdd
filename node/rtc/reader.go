package rtc

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"maille/node/rtc/rtpio"
	"maille/relay"
	"maille/relay/bwe"
	"maille/relay/codec"
	"maille/relay/packet"
)

const (
	// nackInterval is how often the list of missing packets is checked while it is not empty.
	nackInterval = 10 * time.Millisecond
	// shedGaps is how many packets an upper simulcast layer may lose on a congested path before the layer is dropped.
	// Browsers send retransmissions before new frames, so repairing more would starve the lowest layer.
	shedGaps = 4
	// shedWait is how long the first NACK for an upper layer on a congested path is delayed, to see whether more
	// packets are lost, in nanoseconds.
	shedWait = 150e6
)

// reader feeds one RTP stream of a publication into its track.
type reader struct {
	pub       *publication
	section   *upSection
	encoding  uint8
	simulcast bool // each spatial layer is an encoding
	rid       string
	codec     sectionCodec
	stream    *rtpio.Stream
	repair    *rtpio.Stream // the RTX stream, or nil before its first packet; guarded by Peer.mu

	mu      sync.Mutex // guards the fields below; requestMissing also reads gaps
	inspect *codec.Inspector
	gaps    gapList
	delay   bwe.StreamDelay
	layers  announcedLayers
	shed    bool // the layer is dropped until its next keyframe, so that subscribers fall back immediately
}

func (r *reader) Take(p *relay.Packet, n int) {
	switch {
	case packet.Parse(p, n, r.codec.extensions) != nil:
		r.drop(p, relay.DropMalformed)
	case !r.codec.accept(p):
		r.drop(p, relay.DropUnknown)
	default:
		r.push(p, n, false)
	}
}

func (r *reader) drop(p *relay.Packet, why relay.Drop) {
	r.pub.drops.Add(why)
	p.Release()
}

// push passes an original or retransmitted packet of n bytes to the track.
func (r *reader) push(p *relay.Packet, n int, retransmitted bool) {
	p.Encoding, p.Spatial = r.encoding, r.encoding
	t, now, queue := r.pub.track, p.Arrived, math.Inf(1)
	congested := r.pub.peer.inbound.queue.Load() > 0
	var opened, shed, broken bool
	var remaining relay.LayerSet
	wait := int64(nackInterval)
	locked(&r.mu, func() {
		if retransmitted && !congested {
			r.gaps.Retransmitted(p.Seq, now)
		}
		r.pub.peer.readings.uplinkLoss.add(r.gaps.Count(p.Seq, retransmitted))
		opened = r.gaps.Seen(p.Seq, now)
		if opened && r.gaps.Distant() && r.repeatsNacks() {
			wait = 0
		}
		fresh := !retransmitted && p.Seq == r.gaps.newest && len(p.Payload) > 0
		if len(p.Payload) > 0 {
			r.inspect.Inspect(p)
		}
		if r.simulcast {
			p.Spatial = r.encoding // ignore spatial layers within an encoding
		}
		if r.simulcast && r.encoding == 0 && p.FrameStart {
			remaining = r.layers.update(p.Buffer()[:n], r.codec.extensions.Allocation, p.Timestamp)
		}
		if fresh {
			queue = r.queueingDelay(p, n)
		}
		if p.Keyframe && p.FrameStart && p.Spatial == r.encoding {
			r.gaps.Keyframe(p.Seq)
			r.shed = false
		}
		r.shed = r.shed || congested && r.encoding > 0 && len(r.gaps.list) >= shedGaps
		if r.shed {
			r.gaps.GiveUp()
		}
		shed, broken = r.shed, r.gaps.broken && fresh && t.Kind() == relay.Video
	})

	r.measure(now, n, queue)
	if broken && (!shed || !congested) {
		t.Broken(r.encoding)
	}
	if r.excessive(now) || shed {
		r.drop(p, relay.DropShed)
		return
	}
	if remaining != relay.NoLayers {
		t.Withdrawn(remaining, now) // before Push, because p may start the keyframe that the subscribers need
	}
	t.Push(p)
	if opened {
		r.pub.peer.jobs.nack.RunAt(now + wait)
	}
}

// repairs receives the RTX packets of a stream (RFC 4588 section 4).
type repairs struct{ of *reader }

// Take restores the original packet from an RTX packet.
func (t repairs) Take(p *relay.Packet, n int) {
	r := t.of
	if packet.Parse(p, n, r.codec.extensions) != nil {
		r.drop(p, relay.DropMalformed)
		return
	}
	if len(p.Payload) < originBytes {
		r.measure(p.Arrived, n, math.Inf(1))
		p.Release() // padding for a bandwidth probe
		return
	}
	p.Seq, p.SSRC, p.PayloadType = binary.BigEndian.Uint16(p.Payload), r.stream.SSRC, r.codec.pt
	p.Payload = p.Payload[originBytes:]
	r.push(p, n, true)
}

// due is like gapList.Due, but omits the requests that would only add to congestion. The caller holds mu.
func (r *reader) due(now, queue int64) (seqs []uint16, more bool) {
	switch {
	case queue == 0 || len(r.gaps.list) == 0:
	case r.pub.track.Kind() == relay.Audio: // a retransmission would arrive too late to play
		r.gaps.GiveUp()
	case r.encoding > 0 && now-r.gaps.list[0].opened < shedWait:
		return nil, true
	}
	return r.gaps.Due(now, queue)
}

// repeatsNacks reports whether gapList.Repeat applies.
func (r *reader) repeatsNacks() bool {
	p := r.pub.peer
	return p.options.Libwebrtc && r.pub.track.Kind() == relay.Video && p.inbound.queue.Load() == 0 && !p.engine.shedding()
}

// requestMissing sends NACKs every nackInterval while any packets are missing.
func (u *uplink) requestMissing(now int64) (next int64) {
	p := u.peer
	next = rtpio.Never
	p.mu.Lock()
	readers := slices.Collect(maps.Keys(u.readers))
	p.mu.Unlock()
	for _, r := range readers {
		var due []uint16
		var some bool
		locked(&r.mu, func() {
			due, some = r.due(now, p.inbound.queue.Load())
			r.pub.nacked.Add(uint64(len(due)))
			if r.repeatsNacks() {
				if all := r.gaps.Repeat(); all != nil {
					due = all
				}
			}
		})
		if some {
			next = now + int64(nackInterval)
		}
		if len(due) > 0 {
			p.sendNack(r.stream.SSRC, due)
		}
	}
	return next
}
