package link

import (
	"sync/atomic"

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
