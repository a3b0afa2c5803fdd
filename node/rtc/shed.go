package rtc

import (
	"maille/node/overload"
	"maille/relay"
	"maille/relay/allocate"
)

const (
	// shedRepairCost multiplies what a video retransmission takes from the repair budget while the node sheds. The rest
	// still repairs 15% loss. Refusing all retransmissions would cost more, because each loss would need a keyframe.
	shedRepairCost = 3
	// shedKeyframeInterval is how long after a keyframe a client's request for another is ignored while the node sheds,
	// in nanoseconds. A keyframe goes to all subscribers of its layer, and clients repeat their requests.
	shedKeyframeInterval = 2e9
)

// shedding reports whether the node is overloaded, and must not send padding or redundant packets.
func (e *Engine) shedding() bool { return e.overload.Shedding().Level >= overload.ShedRepairs }

// ShedLevel returns what the peer's node currently sheds.
func (p *Peer) ShedLevel() overload.Shed { return p.engine.overload.Shedding().Level }

// followShedding applies the node's shed level to a video subscription. The ceiling is separate from the allocator's
// grant, so that lifting it needs no probes and no upgrade delay. The caller holds mu, and then calls updateTrack.
func (s *Subscriber) followShedding(now int64) {
	f := &s.out
	if !f.video {
		return
	}
	f.shed = s.peer.ShedLevel()
	ceiling := f.shed.Ceiling(s.allocation.class != allocate.Thumbnail || s.peer.path.oneVideo.Load())
	if f.requested.Paused && !ceiling.On {
		ceiling = f.ceiling // the client need not be notified about a video that it does not show
	}
	if ceiling == f.ceiling {
		return
	}
	f.ceiling = ceiling
	s.wake(now)
	f.apply(now)
	f.live(s.track.Live(), now)
	s.notifyHeld()
}

// held reports whether the node has paused the video, because of the client's bandwidth or its own overload.
func (f *forwarder) held() bool { return !f.granted.On || !f.ceiling.On }

// repairCost returns what a retransmission of p takes from the repair budget, in bytes.
func (s *Subscriber) repairCost(p *relay.Packet) float64 {
	if s.out.video && s.peer.engine.shedding() {
		return shedRepairCost * float64(len(p.Payload))
	}
	return float64(len(p.Payload))
}

// shedsKeyframe reports whether the client's keyframe request must be ignored. The caller holds mu.
func (s *Subscriber) shedsKeyframe() bool {
	e := s.peer.engine
	return e.shedding() && s.active != nil && e.now()-s.active.keyframeAt < shedKeyframeInterval
}
