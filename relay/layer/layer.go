package layer

import "maille/relay"

const (
	// A layer is considered stopped after inactiveTimeout without packets. This is longer than the gap left by one lost
	// frame in a 5 fps screen share. If a layer has had longer gaps, its timeout is twice the longest gap, because
	// browsers send only one frame per second when a shared screen is static.
	inactiveTimeout = 500 * 1e6
	maxFrameGap     = 1250 * 1e6 // longest gap between frames that counts as normal

	// settleTime is how long the selector waits for a publisher's other layers after the first one arrives, before it
	// chooses a fallback.
	settleTime = 60 * 1e6

	// keyframeRetryInterval is the time after which a keyframe request is repeated. It allows for a long round trip
	// plus encoding time. Package track would not forward more frequent requests anyway.
	keyframeRetryInterval = 500 * 1e6

	// After a switch, late packets from the previous layer are still forwarded for stragglerWindow, because they may
	// complete its last frame.
	stragglerWindow = 200 * 1e6

	none = int8(-1)
)

// Want describes the quality that a subscriber has requested.
type Want struct {
	Spatial, Temporal uint8 // highest layers; out-of-range values select the highest available
	Paused            bool
}

// Verdict is the forwarding decision for one packet.
type Verdict struct {
	// Forward is true if the packet should be sent. Otherwise, Why gives the drop reason. Forward is also true for late
	// packets from the previous encoding; package rewrite drops those that do not fill a gap.
	Forward bool
	Why     relay.Drop
	// Switched is true for the first packet after an encoding switch or a pause. Its sequence number and timestamp must
	// be rewritten to continue from those already sent.
	Switched bool
	// Skipped is true for a packet that is dropped from the current encoding. The next packet must be renumbered so
	// that there is no gap.
	Skipped bool
	// Top is true if the packet belongs to the highest forwarded spatial layer of its picture. The last packet of that
	// layer's frame must be sent with the RTP marker bit set.
	Top bool
}

// Selector chooses layers for one subscriber. It is not safe for concurrent use.
type Selector struct {
	svc  bool
	want Want
	now  int64

	target     int8  // spatial layer to switch to; none while paused
	since      int64 // when target was chosen
	fallbackAt int64 // when a fallback for the wanted layer became available; 0 if there is none
	current    int8  // spatial layer being forwarded; none before the first keyframe
	previous   int8  // previous value of current
	offered    int8  // lower layer to start with; see Offer
	changed    int64 // when current last changed

	temporal uint8 // highest temporal layer being forwarded
	complete complete
	layered  layered // used only if svc is true

	seen         [relay.MaxSpatial]int64 // arrival time of each spatial layer's last packet; 0 if none
	frameGap     [relay.MaxSpatial]int64 // longest recent gap between frames
	stallGap     [relay.MaxSpatial]int64 // the same, among the gaps during which the lowest layer continued
	probationEnd [relay.MaxSpatial]int64 // when a stopped layer's probation ends; 0 if not on probation
	asked        [relay.MaxSpatial]int64 // time of the last keyframe request; 0 if none is outstanding
	silence      [relay.MaxSpatial]silence
	lastSeq      [relay.MaxSpatial]uint16 // of each spatial layer's last packet
	needs        relay.LayerSet
	grown        int64 // when a layer was last added to needs
}

// New returns a selector. svc is true if a single encoding carries all spatial layers.
func New(svc bool, want Want, now int64) *Selector {
	s := &Selector{svc: svc, target: none, current: none, previous: none, offered: none}
	s.layered.active = relay.MaxSpatial
	s.Want(want, now)
	return s
}

// Want updates the quality that the subscriber has requested.
func (s *Selector) Want(want Want, now int64) {
	want.Spatial = min(want.Spatial, relay.MaxSpatial-1)
	want.Temporal = min(want.Temporal, relay.MaxTemporal-1)
	moved := want.Spatial != s.want.Spatial
	s.want, s.now = want, max(s.now, now)
	s.complete.temporal = min(s.complete.temporal, want.Temporal)
	if moved && !want.Paused {
		s.fallbackAt = 0
		s.setTarget(int8(want.Spatial))
	}
	s.Tick(now)
}

// Live declares which layers the publisher is sending, if that is known before the first packet arrives, so that the
// right layer is requested immediately.
func (s *Selector) Live(live relay.LayerSet, now int64) {
	for spatial := range uint8(relay.MaxSpatial) {
		if live.HasSpatial(spatial) {
			s.seen[spatial], s.layered.absent[spatial], s.silence[spatial] = now, 0, silence{}
		}
	}
	s.Tick(now)
}

// Offer tells the selector that the track has stored the last keyframe of a layer below the target. A subscriber with
// no video yet may then start on that layer.
func (s *Selector) Offer(spatial uint8) {
	if s.current == none && int8(spatial) < s.target {
		s.offered = int8(spatial)
		s.updateNeeds()
	}
}

// Tick must be called several times per second, and at Deadline, to detect layers that are no longer sent.
func (s *Selector) Tick(now int64) {
	s.now = max(s.now, now)
	s.choose()
	s.updateNeeds()
}

// Packet returns the forwarding decision for p. It uses p.Arrived as the current time.
func (s *Selector) Packet(p *relay.Packet) Verdict {
	if p.Spatial >= relay.MaxSpatial {
		return Verdict{Why: relay.DropMalformed}
	}
	s.now = max(s.now, p.Arrived)
	if s.svc {
		s.observe(p)
	}
	s.recordArrival(p)
	s.Tick(p.Arrived)
	before := s.current
	v := s.decide(p)
	if s.current != before {
		s.updateNeeds()
	}
	return v
}

func (s *Selector) decide(p *relay.Packet) Verdict {
	spatial := int8(p.Spatial)
	switch {
	case s.want.Paused:
		return Verdict{Why: relay.DropMuted}
	case len(p.Payload) == 0:
		return Verdict{Why: relay.DropNotWanted, Skipped: s.svc || int8(p.Encoding) == s.current}
	}
	if s.svc || spatial == s.current {
		s.limit(p)
	}
	switch {
	case s.svc:
		return s.decideLayered(p)
	case spatial != s.current && p.Keyframe && p.FrameStart && s.canSwitchTo(spatial):
		if s.current != none && spatial < s.target {
			s.startProbation(spatial)
			s.setTarget(spatial)
		}
		s.switchTo(spatial)
		return Verdict{Forward: true, Switched: true, Top: true}
	case spatial == s.current:
		return s.filterTemporal(p, p.FrameStart, Verdict{Forward: true, Top: true})
	case spatial == s.previous && s.now-s.changed < stragglerWindow:
		return Verdict{Forward: true, Top: true}
	case spatial == s.target:
		return Verdict{Why: relay.DropAwaitingKey}
	}
	return Verdict{Why: relay.DropNotWanted}
}

// canSwitchTo reports whether to switch to the given layer at its keyframe. The layer must be the target or, before the
// first frame, any requested layer up to the wanted one, such as an offered layer. A layer that is no longer requested
// is rejected, because its later packets may not arrive.
//
// A congested publisher stops its layers one after the other. If the current layer has stopped and its fallback has
// timed out too, a lower layer's keyframe ends the freeze sooner than another request would.
func (s *Selector) canSwitchTo(spatial int8) bool {
	switch {
	case spatial == s.target:
		return true
	case !s.needs.HasSpatial(uint8(spatial)):
		return false
	case s.current == none:
		return spatial <= int8(s.want.Spatial)
	}
	return spatial < s.target && s.target < s.current && s.silence[s.current].stopped && !s.sent(s.target)
}

// switchTo starts forwarding the given spatial layer in place of the current one.
func (s *Selector) switchTo(spatial int8) {
	if !s.svc || s.current == none {
		s.complete.temporal = 0
	}
	s.previous, s.current, s.changed, s.offered = s.current, spatial, s.now, none
	s.temporal = s.want.Temporal
	s.asked[spatial] = 0
	if s.svc {
		s.asked[0] = 0
	}
}

// filterTemporal drops packets above the forwarded temporal layer. It switches down at the start of a frame and up at a
// switch point. start is true for the first packet of a frame.
func (s *Selector) filterTemporal(p *relay.Packet, start bool, v Verdict) Verdict {
	switch {
	case p.Keyframe && !s.svc:
		s.temporal = s.want.Temporal
	case start && s.temporal > s.want.Temporal:
		s.temporal = s.want.Temporal
	case start && p.SwitchPoint && p.Temporal > s.temporal && p.Temporal <= s.want.Temporal:
		s.temporal = p.Temporal
	}
	if p.Temporal > s.temporal {
		return Verdict{Why: relay.DropNotWanted, Skipped: true}
	}
	return v
}

// Current returns the highest layers being forwarded. ok is false before the first keyframe and while paused.
func (s *Selector) Current() (spatial, temporal uint8, ok bool) {
	if s.current == none {
		return 0, 0, false
	}
	return uint8(s.current), s.temporal, true
}

// Needs returns the layers that the track must receive for this subscriber: the forwarded layers, the target layers
// and, while the wanted layer is not arriving, possible fallbacks.
func (s *Selector) Needs() relay.LayerSet { return s.needs }

// Demand returns all layers of the encodings in Needs. A subscriber that needs only some layers of an encoding must
// still see the packets of the other layers, to distinguish lost packets from filtered ones.
func (s *Selector) Demand() relay.LayerSet {
	if s.svc && s.needs != relay.NoLayers {
		return relay.AllLayers
	}
	var set relay.LayerSet
	for spatial := range uint8(relay.MaxSpatial) {
		if s.needs.HasSpatial(spatial) {
			set |= relay.Spatial(spatial)
		}
	}
	return set
}

// Keyframe reports whether a keyframe should be requested now, and for which spatial layer. It records the request as
// sent. Call it after Packet, Want, Live and Tick.
func (s *Selector) Keyframe(now int64) (spatial uint8, ask bool) {
	s.now = max(s.now, now)
	if s.target == none || s.target == s.current || s.target < s.current && s.Nested() {
		return 0, false
	}
	spatial = uint8(s.target)
	if s.svc {
		if s.current != none && s.target > s.current && !s.sent(s.target) {
			return 0, false // the keyframe would not include the target layer
		}
		spatial = 0 // one request covers all layers of the encoding
	}
	if at := s.asked[spatial]; at != 0 {
		// A layer that is not being sent yet will start with a keyframe anyway.
		if s.now-at < keyframeRetryInterval || s.current != none && !s.sent(s.target) {
			return 0, false
		}
		// A busy encoder may still be working on the keyframe. A second one would exceed a low layer's bitrate, and
		// the encoder would then skip frames for up to a second. Only a later frame shows that the request was lost.
		if s.current != none && s.seen[s.target]-at < keyframeRetryInterval {
			return 0, false
		}
	}
	s.asked[spatial] = max(s.now, 1)
	return spatial, true
}
