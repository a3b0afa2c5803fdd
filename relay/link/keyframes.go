package link

import (
	"sync/atomic"
	"time"

	"maille/relay"
)

// sentKeyframes holds when each spatial layer's latest keyframe was queued for the peer, or 0.
type sentKeyframes [relay.MaxSpatial]atomic.Int64

// forget is called when the peer wants more layers, which the keyframes so far may not have included.
func (k *sentKeyframes) forget() {
	for i := range k {
		k[i].Store(0)
	}
}

// keyframeRequested forwards the peer's keyframe request, unless it has crossed a replay or a keyframe that satisfies
// it. A redundant keyframe is costly: a browser encodes one for every layer, and then skips frames to keep its bitrate.
func (o *outStream) keyframeRequested(spatial uint8) {
	now := relay.Now()
	within := func(at, span int64) bool { return at != 0 && now-at <= span }
	switch {
	case o.isShed(spatial):
	case within(o.replays.sentAt[spatial], o.s.liveness.smoothedResponse.Load()+keyframeRequestSlack):
	case within(o.keyframes[spatial].Load(), int64(o.s.RTT())*7/8): // the margin allows for an overestimated RTT
	default:
		o.keyframe(spatial)
	}
}

// maxLateness is how long after its successors a repaired packet can arrive. Sequence numbers cannot wrap in that time.
const maxLateness = int64(2 * time.Second)

// gopBreak is an omitted packet of a base temporal layer, without which the rest of its GOP cannot be decoded.
type gopBreak struct {
	seq   uint16
	ssrc  uint32
	until int64
}

// follows reports whether the omitted packet comes after p in the same stream.
func (b gopBreak) follows(p *relay.Packet) bool {
	return p.Arrived < b.until && p.SSRC == b.ssrc && int16(b.seq-p.Seq) > 0
}

// gopBreaks holds the newest break of each spatial layer.
type gopBreaks [relay.MaxSpatial]gopBreak

// note records an omitted packet.
func (b *gopBreaks) note(p *relay.Packet) {
	if p.Temporal == 0 && !b[p.Spatial].follows(p) {
		b[p.Spatial] = gopBreak{p.Seq, p.SSRC, p.Arrived + maxLateness}
	}
}

// startsBrokenGOP reports whether the first packet of a keyframe was overtaken by packets that the peer did not want
// yet. The peer's subscribers would switch to it, and leave no sequence numbers for those packets.
func (o *outStream) startsBrokenGOP(p *relay.Packet) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.breaks[p.Spatial].follows(p)
}
