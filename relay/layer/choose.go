package layer

import (
	"cmp"

	"maille/relay"
)

const (
	// A simulcast layer with a steady frame rate is considered stopped after stopFrames frame intervals without a
	// packet, but no sooner than stopMin nanoseconds. This is faster than waiting for inactiveTimeout, which matters
	// because the layer's subscribers see frozen video in the meantime.
	stopFrames, stopMin = 3, 200 * 1e6

	// A layer's frame follows that of the lowest layer by up to encodingLag nanoseconds, because it is encoded later.
	encodingLag = 100 * 1e6

	// A publisher with barely enough bandwidth for a simulcast layer turns it on and off every few seconds, and each
	// stop freezes the video. A subscriber that had to leave a stopped layer therefore switches back only after the
	// layer has been running for probation nanoseconds.
	probation = 3000 * 1e6
)

// silence records what a publisher has sent since one of its simulcast layers timed out. A timeout alone does not
// distinguish a stopped layer from a source that has slowed down, such as a screen that no longer changes. Neither does
// one frame of a lower layer, because lower layers are encoded and sent first.
type silence struct {
	firstFrame     [relay.MaxSpatial]int64 // arrival time of each lower layer's first frame; 0 if none
	stopped        bool                    // a lower layer has sent a second frame
	reportedAt     int64                   // when Stalled first confirmed the stop; 0 if it has not
	withdrawnUntil int64                   // until then, the layer's packets do not show that it is running
}

// reported distinguishes a layer that the publisher has stopped from an unrequested one, which is silent too.
func (s *silence) reported() bool { return s.reportedAt != 0 }

// recordSilence records a frame of p's layer for each higher layer that has timed out.
func (s *Selector) recordSilence(p *relay.Packet) {
	for higher := int8(p.Spatial) + 1; higher < relay.MaxSpatial; higher++ {
		switch first := &s.silence[higher].firstFrame[p.Spatial]; {
		case s.sent(higher):
		case *first == 0:
			*first = p.Arrived
		case p.Arrived-*first >= settleTime: // frames that are replayed in one burst count as one
			s.silence[higher].stopped = true
		}
	}
}

// Stalled declares that the publisher sends only the given simulcast layers. When the current layer times out, the
// selector then falls back without first requesting the lower layers to see whether they are running.
func (s *Selector) Stalled(running relay.LayerSet, now int64) {
	if !s.svc && s.current != none && !running.HasSpatial(uint8(s.current)) {
		for spatial := range uint8(s.current) + 1 {
			if !running.HasSpatial(spatial) {
				silent := &s.silence[spatial]
				silent.stopped, silent.reportedAt = true, cmp.Or(silent.reportedAt, now, 1)
			}
		}
		s.Live(running, now)
	}
}

// Withdrawn declares that all layers but the remaining ones are about to stop. The selector falls back immediately, and
// forwards the current layer until it can switch. The notice expires after inactiveTimeout.
func (s *Selector) Withdrawn(remaining relay.LayerSet, now int64) {
	for spatial := range uint8(relay.MaxSpatial) {
		if !remaining.HasSpatial(spatial) {
			s.silence[spatial] = silence{stopped: true, withdrawnUntil: now + inactiveTimeout}
		}
	}
	s.Live(remaining, now)
}

func (s *Selector) withdrawn(spatial int8) bool { return s.now < s.silence[spatial].withdrawnUntil }

// running reports whether a simulcast layer has arrived and is not known to have stopped.
func (s *Selector) running(spatial int8) bool {
	return !s.svc && s.seen[spatial] != 0 && !s.silence[spatial].stopped
}

// recordArrival records the arrival time of each layer's packets and the gaps between its frames.
func (s *Selector) recordArrival(p *relay.Packet) {
	if s.withdrawn(int8(p.Spatial)) {
		return
	}
	seen, quiet := &s.seen[p.Spatial], &s.frameGap[p.Spatial]
	spatial, trusted := int8(p.Spatial), &s.probationEnd[p.Spatial]
	switch {
	case *trusted == 0:
	case spatial == s.current || s.running(spatial) && p.Arrived >= *trusted:
		*trusted = 0
	case !s.running(spatial):
		*trusted = p.Arrived + probation
	}
	// Ignore gaps during which the layer was stopped or not requested, and those that lost packets have left.
	gap := p.Arrived - *seen
	afterLoss := !s.svc && *quiet > 0 && int16(p.Seq-p.Omitted-s.lastSeq[spatial]) > 1
	s.lastSeq[spatial] = p.Seq
	betweenFrames := *seen != 0 && p.FrameStart && !afterLoss
	if betweenFrames && (*trusted == 0 || gap <= maxFrameGap) && (spatial == s.current || *seen >= s.grown) {
		*quiet = longestRecent(*quiet, gap)
		if !s.silence[spatial].reported() {
			gap = 0
		}
		s.stallGap[spatial] = longestRecent(s.stallGap[spatial], gap)
	}
	*seen, s.silence[spatial] = max(*seen, p.Arrived, 1), silence{}
	if p.FrameStart && !s.svc {
		s.recordSilence(p)
	}
}

// longestRecent adds a gap between frames to a maximum that decays by an eighth per frame.
func longestRecent(longest, gap int64) int64 { return min(max(gap, longest-longest/8), maxFrameGap) }

// sent reports whether the publisher is currently sending the spatial layer.
func (s *Selector) sent(spatial int8) bool {
	if s.withdrawn(spatial) {
		return false
	}
	at := s.seen[spatial]
	if s.svc {
		return at != 0 && spatial < s.layered.active && (s.layered.absent[spatial] < absentLimit || s.now-at < inactiveTimeout)
	}
	return at != 0 && s.now-at < s.timeout(spatial)
}

// timeout returns how long a simulcast layer may be silent.
func (s *Selector) timeout(spatial int8) int64 {
	quiet := s.frameGap[spatial]
	if quiet == 0 {
		return inactiveTimeout
	}
	silent := &s.silence[spatial]
	if !silent.reported() {
		return max(min(stopFrames*quiet, inactiveTimeout), 2*quiet, stopMin)
	}
	// Lower layers keep arriving, so allow only for one lost frame and jitter. Earlier gaps of this layer alone extend
	// the timeout, but pauses of the whole source, such as a still screen, do not.
	own := max(silent.reportedAt+encodingLag-s.seen[spatial], 2*s.stallGap[spatial])
	return max(min(2*quiet+quiet/4, inactiveTimeout), min(2*quiet, own), stopMin)
}

// Deadline returns when the current layer times out after a call of Stalled, or relay.Never. The video is already
// frozen, so a later Tick prolongs the freeze.
func (s *Selector) Deadline() int64 {
	if s.current == none || !s.silence[s.current].reported() || !s.sent(s.current) {
		return relay.Never
	}
	return s.seen[s.current] + s.timeout(s.current)
}

// best returns the active spatial layer closest to the wanted one. It prefers lower layers because they need less
// bandwidth.
func (s *Selector) best() (int8, bool) {
	onProbation := none
	for spatial := int8(s.want.Spatial); spatial >= 0; spatial-- {
		switch {
		case !s.sent(spatial):
		case s.probationEnd[spatial] == 0:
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

// choose sets the target to the wanted layer, or to a fallback layer if the publisher is not sending the wanted one.
func (s *Selector) choose() {
	if s.want.Paused {
		s.setTarget(none)
		s.current, s.previous, s.fallbackAt = none, none, 0
		clear(s.probationEnd[:])
		return
	}
	wanted := min(int8(s.want.Spatial), s.layered.active-1)
	best, any := s.best()
	switch {
	case !any:
		// Keep the target: a congested publisher sends frames irregularly, and the next one may be the fallback layer's
		// keyframe.
		if s.current == none || s.target == none {
			s.setTarget(wanted)
		}
		s.fallbackAt = 0
		return
	case best == wanted:
		s.setTarget(wanted)
		s.fallbackAt = 0
		return
	case s.target == none:
		s.setTarget(wanted)
	}
	if s.fallbackAt == 0 {
		s.fallbackAt = max(s.now, 1)
	}
	// A subscriber with no video yet falls back quickly. If video is already playing, wait longer for the wanted layer.
	keepWaiting := s.current != none && s.target == wanted && s.now-s.since < inactiveTimeout
	// The current layer, or the one whose keyframe is awaited, may only be between two frames.
	for _, held := range [...]int8{s.current, s.target} {
		if s.current != none && best < held && held <= wanted && s.running(held) && s.probationEnd[held] == 0 {
			best = held
		}
	}
	settled := s.now-s.fallbackAt >= settleTime || s.current != none && s.silence[s.current].stopped
	if !keepWaiting && settled {
		// If the current layer stopped long ago, the whole track was muted, so the layer is not put on probation.
		if !s.svc && best < s.current && s.current <= wanted && s.now-s.seen[s.current] < probation {
			s.startProbation(best)
		}
		s.setTarget(best)
	}
}

// startProbation puts the current layer on probation, and those above the fallback that have stopped too.
func (s *Selector) startProbation(fallback int8) {
	for spatial := fallback + 1; spatial <= s.current; spatial++ {
		if spatial == s.current || spatial == s.target || s.silence[spatial].reported() || s.withdrawn(spatial) {
			s.probationEnd[spatial] = s.now + probation
		}
	}
}

func (s *Selector) setTarget(target int8) {
	if s.target == target {
		return
	}
	s.target, s.since = target, s.now
	if target != none && !s.svc {
		s.asked[target] = 0
	}
}

// updateNeeds recomputes the layers that the subscriber needs.
func (s *Selector) updateNeeds() {
	needs := s.required()
	if needs&^s.needs != 0 {
		s.grown = s.now
	}
	s.needs = needs
}

// required returns the forwarded layers and the target layer. If the wanted layer is not arriving, it also includes
// possible fallback layers.
func (s *Selector) required() relay.LayerSet {
	if s.want.Paused {
		return relay.NoLayers
	}
	wanted := int8(s.want.Spatial)
	low, high := min(s.target, wanted), max(s.target, wanted)
	failing := s.target == wanted && !s.sent(wanted)
	late := s.now-s.since >= inactiveTimeout
	switch {
	case failing && s.current == none && late:
		return relay.AllLayers // nothing at or below the wanted layer arrives, so also try higher layers
	case failing && (s.current == none || late), s.target != wanted && !s.sent(s.target):
		low = 0 // any lower layer can serve as the fallback
	}
	if s.svc {
		return s.requiredLayered(max(high, s.current))
	}
	set := s.span(low, high)
	if other := max(s.current, s.offered); other != none { // offered is none once video is playing
		set |= s.span(other, other)
	}
	return set
}

// span returns the spatial layers from low to high, each with the wanted temporal layers.
func (s *Selector) span(low, high int8) (set relay.LayerSet) {
	for ; low <= high; low++ {
		set |= relay.UpTo(uint8(low), s.want.Temporal)
	}
	return set
}
