package layer

import "maille/relay"

// This file implements layer selection within a single encoding that carries several spatial layers (VP9 and AV1 SVC).
// As in the VP9 RTP specification, a picture is the set of frames that share an RTP timestamp, one per spatial layer. A
// receiver decodes a picture only after it receives a packet with the RTP marker bit, so every forwarded picture must
// end with one.
//
// In full SVC (L3T3), each frame is predicted from the layer below, and a subscriber receives all layers up to its own.
// In K-SVC (L3T3_KEY), that applies only to key pictures. Between them, the subscriber receives only its own layer,
// because encoders drop frames from each layer independently and a lower frame could otherwise be left without a
// marker. As a result, every switch needs a keyframe, as with simulcast.

const (
	// absentLimit is the number of consecutive pictures from which a layer must be missing to be considered stopped.
	// libwebrtc's VP9 encoder drops at most two consecutive frames of a layer, and the newest picture may still be
	// arriving.
	absentLimit = 4

	// A timestamp that is more than lateLimit ticks of the 90 kHz clock in the past means that the publisher has
	// restarted the stream. Tracks do not store packets for that long.
	lateLimit = 5 * 90_000
)

// layered holds a Selector's state for an SVC encoding.
type layered struct {
	keyOnly bool                    // the stream is K-SVC or has a single layer
	active  int8                    // number of spatial layers that the publisher encodes
	absent  [relay.MaxSpatial]uint8 // pictures since each layer's last packet

	started   bool
	ssrc      uint32
	seq       uint16 // newest sequence number
	timestamp int64  // extended RTP timestamp of the newest picture
	picture   picture

	keyTimestamp int64 // extended timestamp of the last key picture
	keyTop       int8  // highest layer to forward from that picture
	since        int64 // extended timestamp of the first picture to which Selector.current applies
}

// extend returns the extended RTP timestamp of p.
func (l *layered) extend(p *relay.Packet) int64 {
	return relay.ExtendTimestamp(l.timestamp, p.Timestamp)
}

// picture holds the forwarding state of the newest picture.
type picture struct {
	decided  bool // at least one of its packets has been processed
	filtered bool // its temporal layer limit has been set
	key      bool
	reached  int8 // highest forwarded spatial layer
	// unterminated is true while a picture in the base temporal layer has been partly forwarded and no packet that
	// could complete it has been lost.
	unterminated bool
}

// Nested reports whether the forwarded stream contains all lower spatial layers. If so, switching down needs no
// keyframe, and the cost of a layer is its own bitrate plus that of the layers below it.
func (s *Selector) Nested() bool { return s.svc && !s.layered.keyOnly }

// observe tracks the encoding's pictures and the layers that they contain.
func (s *Selector) observe(p *relay.Packet) {
	l := &s.layered
	restarted := !l.started || p.SSRC != l.ssrc
	if ahead := int16(p.Seq - l.seq); restarted || ahead > 0 {
		if restarted || uint16(ahead-1) > p.Omitted {
			l.picture.unterminated = false // a packet was lost; the receiver will send a NACK for it
		}
		l.seq = p.Seq
	}
	if len(p.Payload) == 0 {
		return
	}
	if age := l.timestamp - l.extend(p); restarted || age < 0 || age > lateLimit {
		s.endPicture()
		l.started, l.ssrc, l.seq, l.timestamp = true, p.SSRC, p.Seq, l.extend(p)
	}
	l.absent[p.Spatial] = 0
	if p.ActiveLayers > 0 {
		// A K-SVC publisher adds a layer with a key picture. The target must be raised before the lower layers of that
		// picture are forwarded, or the switch would need another keyframe.
		for added := l.active; added < int8(p.ActiveLayers); added++ {
			s.seen[added], l.absent[added] = max(p.Arrived, 1), 0
		}
		l.active = int8(p.ActiveLayers)
	}
	if l.extend(p) == l.timestamp {
		l.active = max(l.active, int8(p.Spatial)+1) // the packet that announced the layer may have been lost
	}
}

// endPicture is called when the next picture starts.
func (s *Selector) endPicture() {
	l := &s.layered
	switch {
	case s.current == none:
	case l.picture.unterminated:
		// The upper layers were dropped upstream, for example by a congested link, and the marker bit was dropped with
		// them. The receiver cannot decode this picture or any picture predicted from it.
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

// decideLayered returns the forwarding decision for a packet of an SVC encoding.
func (s *Selector) decideLayered(p *relay.Packet) Verdict {
	l, spatial := &s.layered, int8(p.Spatial)
	key, forwarding := p.Keyframe && p.FrameStart, s.current != none
	switch {
	case !forwarding && !key:
		return Verdict{Why: relay.DropAwaitingKey}
	case !forwarding || key && l.extend(p) == l.timestamp && !l.picture.decided:
		s.startKeyPicture(p)
	case l.extend(p) != l.timestamp:
		return s.decideLate(p)
	case !l.picture.decided && s.target < s.current && s.Nested():
		s.previous, s.current, l.since = s.current, s.target, l.extend(p)
	case p.Keyframe && p.Seq == l.seq && spatial == s.current+1 && s.target > s.current && s.Nested() && !l.picture.key && l.picture.filtered && p.Temporal <= s.temporal:
		// The frame is predicted only from the layer below (P bit clear, RFC 9628 section 4.2). A late first packet is no
		// switch point, because the rest of its frame has already been dropped.
		s.previous, s.current, l.since = s.current, spatial, l.extend(p)
		s.asked[0] = 0
	}
	l.picture.decided = true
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
	v := s.filterTemporal(p, !l.picture.filtered, Verdict{Forward: true, Switched: !forwarding, Top: s.Top(p)})
	l.picture.filtered = true
	if v.Forward && spatial >= l.picture.reached {
		l.picture.reached = spatial
		l.picture.unterminated = p.Temporal == 0 && p.Seq == l.seq && !v.Top && !p.Marker
	}
	return v
}

// startKeyPicture switches to the target layer. If the picture turns out to have fewer layers, endPicture corrects the
// choice.
func (s *Selector) startKeyPicture(p *relay.Packet) {
	top := s.target
	if s.current != none && top > s.current && !s.sent(top) {
		top = s.current // the target layer is not arriving yet, so the picture would have no marker bit
	}
	top = max(top, int8(p.Spatial))
	s.switchTo(top)
	l := &s.layered
	l.timestamp, l.seq, l.since = l.extend(p), p.Seq, l.extend(p)
	l.keyTimestamp, l.keyTop, l.picture = l.extend(p), top, picture{key: true}
}

// decideLate gives a late packet of an earlier picture the same treatment as the other packets of that picture.
func (s *Selector) decideLate(p *relay.Packet) Verdict {
	if !s.needed(p) {
		return Verdict{Why: relay.DropNotWanted, Skipped: true}
	}
	return s.filterTemporal(p, false, Verdict{Forward: true, Top: s.Top(p)})
}

// needed reports whether the frame that p belongs to is needed to decode the subscriber's spatial layer.
func (s *Selector) needed(p *relay.Packet) bool {
	spatial, top := int8(p.Spatial), s.topOf(p)
	// Forward all lower frames of a key picture: if the picture has fewer layers than expected, its highest frame is
	// marked OwnLayerOnly but is still needed.
	return spatial == top || spatial < top && (!p.OwnLayerOnly || s.layered.extend(p) == s.layered.keyTimestamp)
}

// Top returns the value of Verdict.Top for a retransmitted packet.
func (s *Selector) Top(p *relay.Packet) bool {
	return !s.svc || int8(p.Spatial) == s.topOf(p)
}

// topOf returns the highest forwarded layer of p's picture, which must be recent.
func (s *Selector) topOf(p *relay.Packet) int8 {
	l := &s.layered
	timestamp := l.extend(p)
	switch age := l.since - timestamp; {
	case timestamp == l.keyTimestamp:
		return l.keyTop
	case age > 0 && age <= lateLimit:
		return s.previous
	}
	return s.current
}

// requiredLayered returns the layers that the upstream node must send so that the subscriber can decode spatial layers
// up to high. A K-SVC subscriber needs only the key pictures of the other spatial layers, and key pictures are in the
// base temporal layer. Requesting that whole temporal layer keeps the stored pictures decodable for a new subscriber,
// and shows which layers are available as fallbacks.
func (s *Selector) requiredLayered(high int8) (set relay.LayerSet) {
	for spatial := range high + 1 {
		if s.Nested() || spatial == s.current || spatial == s.target || spatial == int8(s.want.Spatial) {
			set |= s.span(spatial, spatial)
		}
		set |= relay.Layer(uint8(spatial), 0)
	}
	return set
}
