// Package layer chooses which packets of a video track one subscriber gets: those of the highest
// wanted layer that the publisher sends. It switches only at packets where a decoder can follow.
// Times are in nanoseconds of the clock of relay.Packet.Arrived.
package layer

import "maille/relay"

const (
	// After a pause of silence a layer counts as not sent. That is longer than the pause of a
	// screen share with 5 frames per second that loses one. If a layer had longer pauses, the
	// limit is twice the longest one, because browsers repeat a still screen once per second.
	silence  = 500 * 1e6
	quietMax = 1250 * 1e6 // limit of a pause that counts as usual

	// settle is how long after the first layer of a publisher the others may arrive. Only then a
	// substitute is chosen.
	settle = 60 * 1e6

	// askEvery is the time after which a keyframe request is repeated: a long round trip and the
	// time to encode. A track does not forward more requests than that.
	askEvery = 500 * 1e6

	// After a switch, late packets of the previous layer are forwarded for stragglers, because
	// they may complete its last picture.
	stragglers = 200 * 1e6

	none = int8(-1)
)

// Want is what a subscriber asks for.
type Want struct {
	Spatial, Temporal uint8 // highest layers; larger values mean the highest that exist
	Paused            bool
}

// Verdict is what to do with one packet.
type Verdict struct {
	// Forward is true if the packet should be sent. Otherwise Why is the reason. It is also true
	// for late packets of the previous encoding; package rewrite drops those that fill no gap.
	Forward bool
	Why     relay.Drop
	// Switched is true for the first packet of another encoding or after a pause. Its numbers must
	// follow those that were sent before.
	Switched bool
	// Skipped is true for a packet that is dropped from the current encoding. The numbers of the
	// next packet must show no gap.
	Skipped bool
	// Top is true for packets of the highest forwarded spatial layer of their picture. The last one
	// of a frame needs the RTP marker.
	Top bool
}

// Selector chooses layers for one subscriber. It is not safe for concurrent use.
type Selector struct {
	svc  bool
	want Want
	now  int64

	target  int8  // spatial layer to switch to, none while paused
	since   int64 // when target was chosen
	found   int64 // since when there is a substitute for the wanted layer, 0 if none
	current int8  // forwarded spatial layer, none before the first keyframe
	former  int8  // previous value of current
	offered int8  // lower layer to begin with, see Offer
	changed int64 // when current changed

	temporal uint8 // highest temporal layer being forwarded
	complete complete
	layered  layered // only with svc

	seen    [relay.MaxSpatial]int64 // time of the last packet of each spatial layer, 0 if none
	quiet   [relay.MaxSpatial]int64 // longest recent pause between two pictures
	trusted [relay.MaxSpatial]int64 // when a layer that has stopped ends its probation, 0 if it has none
	asked   [relay.MaxSpatial]int64 // time of the last keyframe request, 0 if none is open
	needs   relay.LayerSet
	grown   int64 // when needs last grew
}

// New returns a selector. svc is true if one encoding has all spatial layers.
func New(svc bool, want Want, now int64) *Selector {
	s := &Selector{svc: svc, target: none, current: none, former: none, offered: none}
	s.layered.active = relay.MaxSpatial
	s.Want(want, now)
	return s
}

// Want changes what the subscriber asks for.
func (s *Selector) Want(want Want, now int64) {
	want.Spatial = min(want.Spatial, relay.MaxSpatial-1)
	want.Temporal = min(want.Temporal, relay.MaxTemporal-1)
	moved := want.Spatial != s.want.Spatial
	s.want, s.now = want, max(s.now, now)
	s.complete.temporal = min(s.complete.temporal, want.Temporal)
	if moved && !want.Paused {
		s.found = 0
		s.aim(int8(want.Spatial))
	}
	s.Tick(now)
}

// Live sets the layers that the publisher sends, if they are known before the first packet. So
// the right one is requested at once.
func (s *Selector) Live(live relay.LayerSet, now int64) {
	for spatial := range uint8(relay.MaxSpatial) {
		if live.HasSpatial(spatial) {
			s.seen[spatial], s.layered.absent[spatial] = now, 0
		}
	}
	s.Tick(now)
}

// Offer says that a subscriber without a picture can begin with a lower layer than the target, because
// the track has its last keyframe.
func (s *Selector) Offer(spatial uint8) {
	if s.current == none && int8(spatial) < s.target {
		s.offered = int8(spatial)
		s.require()
	}
}

// Tick must be called about every 100 ms, to detect layers that are no longer sent.
func (s *Selector) Tick(now int64) {
	s.now = max(s.now, now)
	s.choose()
	s.require()
}

// Packet decides about one packet. It takes the time from p.Arrived.
func (s *Selector) Packet(p *relay.Packet) Verdict {
	if p.Spatial >= relay.MaxSpatial {
		return Verdict{Why: relay.DropMalformed}
	}
	if s.svc {
		s.observe(p)
	}
	s.note(p)
	s.Tick(p.Arrived)
	before := s.current
	v := s.judge(p)
	if s.current != before {
		s.require()
	}
	return v
}

func (s *Selector) judge(p *relay.Packet) Verdict {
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
		return s.judgeLayered(p)
	case spatial != s.current && p.Keyframe && p.FrameStart && s.takes(spatial):
		s.switchTo(spatial)
		return Verdict{Forward: true, Switched: true, Top: true}
	case spatial == s.current:
		return s.thin(p, p.FrameStart, Verdict{Forward: true, Top: true})
	case spatial == s.former && s.now-s.changed < stragglers:
		return Verdict{Forward: true, Top: true}
	case spatial == s.target:
		return Verdict{Why: relay.DropAwaitingKey}
	}
	return Verdict{Why: relay.DropNotWanted}
}

// takes reports whether to switch to the layer at its keyframe. That is the target or, before the
// first picture, any requested layer up to the wanted one, such as an offered one. A layer that is no
// longer requested is not taken, because its next packets may not arrive.
func (s *Selector) takes(spatial int8) bool {
	return spatial == s.target ||
		s.current == none && spatial <= int8(s.want.Spatial) && s.needs.HasSpatial(uint8(spatial))
}

// switchTo begins to forward a spatial layer instead of the current one.
func (s *Selector) switchTo(spatial int8) {
	if !s.svc || s.current == none {
		s.complete.temporal = 0
	}
	s.former, s.current, s.changed, s.offered = s.current, spatial, s.now, none
	s.temporal = s.want.Temporal
	s.asked[spatial] = 0
	if s.svc {
		s.asked[0] = 0
	}
}

// thin drops temporal layers. It lowers the highest one at the start of a picture, and raises it
// where a decoder can follow. start is true for the first packet of a picture.
func (s *Selector) thin(p *relay.Packet, start bool, v Verdict) Verdict {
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

// Current returns the highest forwarded layers, false before the first keyframe and while paused.
func (s *Selector) Current() (spatial, temporal uint8, ok bool) {
	if s.current == none {
		return 0, 0, false
	}
	return uint8(s.current), s.temporal, true
}

// Needs returns the layers that the track must get for this subscriber: the forwarded ones, those
// to switch to and, while the wanted layer does not arrive, possible substitutes.
func (s *Selector) Needs() relay.LayerSet { return s.needs }

// Demand returns all layers of the encodings in Needs. A subscriber that needs some layers of an
// encoding must see the packets of the others, too, to know which missing ones are lost.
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

// Keyframe reports whether to request a keyframe now, and of which spatial layer. It counts the
// request as sent. Call it after Packet, Want, Live and Tick.
func (s *Selector) Keyframe(now int64) (spatial uint8, ask bool) {
	s.now = max(s.now, now)
	if s.target == none || s.target == s.current || s.target < s.current && s.Nested() {
		return 0, false
	}
	spatial = uint8(s.target)
	if s.svc {
		if s.current != none && s.target > s.current && !s.sent(s.target) {
			return 0, false // the keyframe would arrive without that layer
		}
		spatial = 0 // one request serves all layers of the encoding
	}
	if at := s.asked[spatial]; at != 0 {
		// A layer that is not sent yet will start with a keyframe anyway.
		if s.now-at < askEvery || s.current != none && !s.sent(s.target) {
			return 0, false
		}
	}
	s.asked[spatial] = max(s.now, 1)
	return spatial, true
}
