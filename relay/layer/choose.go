package layer

import "maille/relay"

const (
	// A simulcast layer with a steady frame rate counts as stopped sooner than after silence: after
	// stopFrames frame intervals, but at least stopMin nanoseconds. Its subscribers see a frozen video
	// until then.
	stopFrames, stopMin = 3, 200 * 1e6

	// A publisher whose bandwidth barely suffices for a simulcast layer turns it on and off every few
	// seconds, and each stop is a freeze. So a subscriber that had to leave a layer returns only after
	// it has run for probation nanoseconds.
	probation = 3000 * 1e6
)

// note records when packets of each layer arrive, and how long the pauses between pictures are.
func (s *Selector) note(p *relay.Packet) {
	seen, quiet := &s.seen[p.Spatial], &s.quiet[p.Spatial]
	spatial, trusted := int8(p.Spatial), &s.trusted[p.Spatial]
	switch {
	case *trusted == 0:
	case spatial == s.current || s.sent(spatial) && p.Arrived >= *trusted:
		*trusted = 0
	case !s.sent(spatial):
		*trusted = p.Arrived + probation
	}
	// A pause is not usual if the layer was stopped or not requested.
	if *seen != 0 && p.FrameStart && *trusted == 0 && (spatial == s.current || *seen >= s.grown) {
		*quiet = min(max(p.Arrived-*seen, *quiet-*quiet/8), quietMax)
	}
	*seen = max(*seen, p.Arrived, 1)
}

// sent reports whether the publisher currently sends the spatial layer.
func (s *Selector) sent(spatial int8) bool {
	at := s.seen[spatial]
	if s.svc {
		return at != 0 && spatial < s.layered.active && (s.layered.absent[spatial] < absentLimit || s.now-at < silence)
	}
	limit := int64(silence)
	if quiet := s.quiet[spatial]; quiet > 0 {
		limit = max(min(limit, stopFrames*quiet), 2*quiet, stopMin)
	}
	return at != 0 && s.now-at < limit
}

// best returns the sent spatial layer that is closest to the wanted one. Lower ones come first,
// because they need a lower bitrate.
func (s *Selector) best() (int8, bool) {
	onProbation := none
	for spatial := int8(s.want.Spatial); spatial >= 0; spatial-- {
		switch {
		case !s.sent(spatial):
		case s.trusted[spatial] == 0:
			return spatial, true
		default:
			onProbation = spatial
		}
	}
	if onProbation != none {
		return onProbation, true
	}
	for spatial := int8(s.want.Spatial) + 1; spatial < relay.MaxSpatial; spatial++ {
		if s.sent(spatial) {
			return spatial, true
		}
	}
	return none, false
}

// choose sets the target: the wanted layer, or a substitute if the publisher does not send it.
func (s *Selector) choose() {
	if s.want.Paused {
		s.aim(none)
		s.current, s.former, s.found = none, none, 0
		clear(s.trusted[:])
		return
	}
	wanted := min(int8(s.want.Spatial), s.layered.active-1)
	best, any := s.best()
	switch {
	case !any:
		// The frames of a congested publisher come irregularly, and the next may be the substitute's keyframe.
		if s.current == none || s.target == none {
			s.aim(wanted)
		}
		s.found = 0
		return
	case best == wanted:
		s.aim(wanted)
		s.found = 0
		return
	case s.target == none:
		s.aim(wanted)
	}
	if s.found == 0 {
		s.found = max(s.now, 1)
	}
	// A subscriber without a picture gets the substitute soon. If there is a picture, the wanted
	// layer gets more time to arrive.
	patient := s.current != none && s.target == wanted && s.now-s.since < silence
	if !patient && s.now-s.found >= settle {
		// A layer that has been gone for long was muted with the others.
		if !s.svc && best < s.current && s.current <= wanted && s.now-s.seen[s.current] < probation {
			s.trusted[s.current] = s.now + probation
		}
		s.aim(best)
	}
}

func (s *Selector) aim(target int8) {
	if s.target == target {
		return
	}
	s.target, s.since = target, s.now
	if target != none && !s.svc {
		s.asked[target] = 0
	}
}

// require updates the layers that the subscriber needs.
func (s *Selector) require() {
	needs := s.required()
	if needs&^s.needs != 0 {
		s.grown = s.now
	}
	s.needs = needs
}

// required returns the layers that are forwarded and the target. If the wanted layer does not
// arrive, it adds substitutes.
func (s *Selector) required() relay.LayerSet {
	if s.want.Paused {
		return relay.NoLayers
	}
	wanted := int8(s.want.Spatial)
	low, high := min(s.target, wanted), max(s.target, wanted)
	failing := s.target == wanted && !s.sent(wanted)
	late := s.now-s.since >= silence
	switch {
	case failing && s.current == none && late:
		return relay.AllLayers // no layer up to the wanted one arrives, so try those above, too
	case failing && (s.current == none || late), s.target != wanted && !s.sent(s.target):
		low = 0 // any lower layer can be the substitute
	}
	if s.svc {
		return s.requiredLayered(max(high, s.current))
	}
	set := s.span(low, high)
	if other := max(s.current, s.offered); other != none { // nothing is offered once there is a picture
		set |= s.span(other, other)
	}
	return set
}

// span returns the spatial layers from low to high with the wanted temporal layers.
func (s *Selector) span(low, high int8) (set relay.LayerSet) {
	for ; low <= high; low++ {
		set |= relay.UpTo(uint8(low), s.want.Temporal)
	}
	return set
}
