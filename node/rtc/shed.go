package rtc

import (
	"maille/node/limits/overload"
	"maille/relay"
	"maille/relay/allocate"
	"maille/relay/leaky"
)

const (
	// shedRepairCost multiplies what a video retransmission takes from the repair budget while the node sheds. The rest
	// still repairs 15% loss. Refusing all retransmissions would cost more, because each loss would need a keyframe.
	shedRepairCost = 3
	// shedKeyframeInterval is how long after a keyframe a client's request for another is ignored while the node sheds,
	// in nanoseconds. A keyframe goes to all subscribers of its layer, and clients repeat their requests.
	shedKeyframeInterval = 2e9
	// A client floods the node if it publishes more than floodRate packets per second of one kind, which is about
	// 45 Mbit/s of video, beyond a burst of floodBurst, which covers a 4K keyframe. The flood is over after floodTimeout
	// nanoseconds within that rate.
	floodRate, floodBurst, floodTimeout = 5000, 1000, 1e9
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

// packetRate detects a flood of published packets.
type packetRate struct {
	recent     leaky.Bucket
	floodUntil int64
	blocked    bool
}

// excessive counts a packet and reports whether it must be dropped. Once the node falls behind, a flood is dropped for
// as long as it lasts, so that the other meetings keep their video.
func (r *reader) excessive(now int64) bool {
	p := r.pub.peer
	rate := &p.inbound.packets[r.pub.track.Kind()]
	if !rate.recent.Take(1, now, floodRate, floodBurst) {
		rate.floodUntil = now + floodTimeout
	}
	rate.blocked = now < rate.floodUntil && (rate.blocked || p.engine.overload.Strained())
	return rate.blocked
}

// shedsKeyframe reports whether the client's keyframe request must be ignored. The caller holds mu.
func (s *Subscriber) shedsKeyframe() bool {
	e := s.peer.engine
	return e.shedding() && s.active != nil && e.now()-s.active.keyframeAt < shedKeyframeInterval
}
