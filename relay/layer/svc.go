package layer

import "maille/relay"

// This file selects within one encoding that carries several spatial layers (VP9 and AV1 SVC). A
// picture is all the frames with one RTP timestamp, one per spatial layer. A receiver decodes a
// picture only after a packet with the RTP marker, so each forwarded picture must end with one.
//
// In full SVC (L3T3) each frame is predicted from the layer below, and a subscriber gets all layers up
// to its own. In K-SVC (L3T3_KEY) that holds only for key pictures. Between them the subscriber gets
// its own layer alone: encoders drop the frames of each layer independently, so a lower frame could
// be left without a marker. The price is a keyframe for each switch, as with simulcast.

const (
	// absentLimit is from how many pictures in a row a layer must be missing to count as stopped.
	// libwebrtc's VP9 encoder drops at most two frames of a layer in a row, and the newest picture
	// may still be arriving.
	absentLimit = 4

	// lateLimit is the age, in ticks of the 90 kHz clock, beyond which a timestamp means that the
	// publisher has restarted the stream. Tracks store packets for less time than that.
	lateLimit = 5 * 90_000
)

// layered is the state of a Selector for an SVC encoding.
type layered struct {
	keyOnly bool                    // the stream is K-SVC, or has a single layer
	active  int8                    // number of spatial layers that the publisher encodes
	absent  [relay.MaxSpatial]uint8 // pictures since the last packet of each layer

	begun     bool
	ssrc      uint32
	seq       uint16 // newest sequence number
	timestamp uint32 // of the newest picture
	picture   picture

	keyTimestamp uint32 // of the last key picture
	keyTop       int8   // highest layer to forward of it
	since        uint32 // timestamp of the first picture for which Selector.current holds
}

// picture is what has happened to the newest picture so far.
type picture struct {
	judged  bool // one of its packets was judged
	thinned bool // the temporal layer was chosen for it
	key     bool
	reached int8 // highest forwarded spatial layer
	// unended is true while a picture of the base temporal layer is forwarded in part, and no packet
	// that could complete it is missing.
	unended bool
}

// Nested reports whether the forwarded stream contains all lower spatial layers. Then a switch down
// needs no keyframe, and a layer costs its own bitrate plus that of the layers below.
func (s *Selector) Nested() bool { return s.svc && !s.layered.keyOnly }

// observe follows the pictures of the encoding and the layers that they have.
func (s *Selector) observe(p *relay.Packet) {
	l := &s.layered
	restarted := !l.begun || p.SSRC != l.ssrc
	if ahead := int16(p.Seq - l.seq); restarted || ahead > 0 {
		if restarted || uint16(ahead-1) > p.Omitted {
			l.picture.unended = false // the receiver asks for lost packets itself
		}
		l.seq = p.Seq
	}
	if len(p.Payload) == 0 {
		return
	}
	if age := int32(l.timestamp - p.Timestamp); restarted || age < 0 || age > lateLimit {
		s.endPicture()
		l.begun, l.ssrc, l.seq, l.timestamp = true, p.SSRC, p.Seq, p.Timestamp
	}
	l.absent[p.Spatial] = 0
	if p.ActiveLayers > 0 {
		// A K-SVC publisher adds a layer with a key picture. The target must rise before the lower
		// layers of that picture are forwarded, or the switch takes another keyframe.
		for added := l.active; added < int8(p.ActiveLayers); added++ {
			s.seen[added], l.absent[added] = max(p.Arrived, 1), 0
		}
		l.active = int8(p.ActiveLayers)
	}
	if p.Timestamp == l.timestamp {
		l.active = max(l.active, int8(p.Spatial)+1) // the announcement may be lost
	}
}

// endPicture is called when the next picture starts.
func (s *Selector) endPicture() {
	l := &s.layered
	switch {
	case s.current == none:
	case l.picture.unended:
		// The upper layers were dropped before this node, for example by a congested link, and took the
		// marker with them. The receiver decodes neither this picture nor those predicted from it.
		clear(s.seen[l.picture.reached+1:])
		s.current = none
	case l.picture.key:
		s.current = l.picture.reached
	}
	l.picture = picture{}
	for spatial, n := range l.absent {
		l.absent[spatial] = min(n+1, absentLimit)
	}
}

// judgeLayered decides about a packet of an SVC encoding.
func (s *Selector) judgeLayered(p *relay.Packet) Verdict {
	l, spatial := &s.layered, int8(p.Spatial)
	key, began := p.Keyframe && p.FrameStart, s.current != none
	switch {
	case !began && !key:
		return Verdict{Why: relay.DropAwaitingKey}
	case !began || key && p.Timestamp == l.timestamp && !l.picture.judged:
		s.startKeyPicture(p)
	case p.Timestamp != l.timestamp:
		return s.judgeLate(p)
	case !l.picture.judged && s.target < s.current && s.Nested():
		s.former, s.current, l.since = s.current, s.target, p.Timestamp
	case p.Keyframe && spatial == s.current+1 && s.target > s.current && s.Nested() && !l.picture.key && l.picture.thinned && p.Temporal <= s.temporal:
		// The frame is predicted only from the layer below (RFC 9628 section 4.2, P clear).
		s.former, s.current, l.since = s.current, spatial, p.Timestamp
		s.asked[0] = 0
	}
	l.picture.judged = true
	switch {
	case l.picture.key:
	case p.OwnLayerOnly && (spatial == 0 || spatial < s.current):
		l.keyOnly = true
	case p.FrameStart && !p.Keyframe && !p.OwnLayerOnly:
		l.keyOnly = false
	}
	if !s.needed(p) {
		why := relay.DropNotWanted
		if spatial == s.target || spatial > s.current && spatial < s.target && s.Nested() {
			why = relay.DropAwaitingKey
		}
		return Verdict{Why: why, Skipped: true}
	}
	v := s.thin(p, !l.picture.thinned, Verdict{Forward: true, Switched: !began, Top: s.Top(p)})
	l.picture.thinned = true
	if v.Forward && spatial >= l.picture.reached {
		l.picture.reached = spatial
		l.picture.unended = p.Temporal == 0 && p.Seq == l.seq && !v.Top && !p.Marker
	}
	return v
}

// startKeyPicture switches to the target. endPicture corrects the layer if the picture has fewer.
func (s *Selector) startKeyPicture(p *relay.Packet) {
	top := s.target
	if s.current != none && top > s.current && !s.sent(top) {
		top = s.current // upstream does not send the target yet, and the picture would have no end
	}
	top = max(top, int8(p.Spatial))
	s.switchTo(top)
	l := &s.layered
	l.timestamp, l.seq, l.since = p.Timestamp, p.Seq, p.Timestamp
	l.keyTimestamp, l.keyTop, l.picture = p.Timestamp, top, picture{key: true}
}

// judgeLate decides about a packet of an earlier picture as about the rest of that picture.
func (s *Selector) judgeLate(p *relay.Packet) Verdict {
	if !s.needed(p) {
		return Verdict{Why: relay.DropNotWanted, Skipped: true}
	}
	return s.thin(p, false, Verdict{Forward: true, Top: s.Top(p)})
}

// needed reports whether the subscriber's spatial layer needs the frame of p.
func (s *Selector) needed(p *relay.Packet) bool {
	spatial, top := int8(p.Spatial), s.topOf(p.Timestamp)
	// The highest frame of a key picture with fewer layers than expected is OwnLayerOnly, too.
	return spatial == top || spatial < top && (!p.OwnLayerOnly || p.Timestamp == s.layered.keyTimestamp)
}

// Top is Verdict.Top for a packet that is retransmitted.
func (s *Selector) Top(p *relay.Packet) bool {
	return !s.svc || int8(p.Spatial) == s.topOf(p.Timestamp)
}

// topOf returns the highest forwarded layer of a recent picture.
func (s *Selector) topOf(timestamp uint32) int8 {
	l := &s.layered
	switch age := int32(l.since - timestamp); {
	case timestamp == l.keyTimestamp:
		return l.keyTop
	case age > 0 && age <= lateLimit:
		return s.former
	}
	return s.current
}

// requiredLayered returns the layers that upstream must send for spatial layers up to high. Of the
// other layers a K-SVC subscriber needs only key pictures, which are in the base temporal layer. The
// rest of that layer keeps the stored pictures decodable for a new subscriber, and shows which layers
// could be substitutes.
func (s *Selector) requiredLayered(high int8) (set relay.LayerSet) {
	for spatial := range high + 1 {
		if s.Nested() || spatial == s.current || spatial == s.target || spatial == int8(s.want.Spatial) {
			set |= s.span(spatial, spatial)
		}
		set |= relay.Layer(uint8(spatial), 0)
	}
	return set
}
