package rewrite

import (
	"maille/relay"
	"maille/relay/codec"
)

// pictureIDs keeps VP8 and VP9 picture IDs and TL0PICIDX continuous across epochs. For VP8 it also closes the gaps left
// by dropped frames, because receivers would otherwise wait for them. For VP9 the gaps are preserved, because frames
// reference each other by picture ID difference.
type pictureIDs struct {
	codec codec.Codec

	shift    uint16 // added to picture IDs
	shiftTL0 uint8  // added to TL0PICIDX

	newest  uint16 // the publisher's newest picture ID, whether forwarded or not
	last    uint16 // newest picture ID sent to the subscriber
	lastTL0 uint8
	started bool
}

// pictureFields holds the payload descriptor fields that are rewritten.
type pictureFields struct {
	picture uint16
	tl0     uint8
	wide    bool // the picture ID is 15 bits wide rather than 7
}

func (s *pictureIDs) read(p *relay.Packet) (n pictureFields, ok bool) {
	switch s.codec {
	case codec.VP8:
		d, parsed := codec.ParseVP8(p.Payload)
		return pictureFields{d.Picture, d.TL0, d.Wide}, parsed && d.HasPicture
	case codec.VP9:
		d, parsed := codec.ParseVP9(p.Payload)
		return pictureFields{d.Picture, d.TL0, d.Wide}, parsed && d.HasPicture
	}
	return n, false
}

// ahead returns a minus b, modulo the range of the picture ID.
func ahead(a, b uint16, wide bool) uint16 {
	if wide {
		return (a - b) & (1<<15 - 1)
	}
	return (a - b) & (1<<7 - 1)
}

// newer reports whether picture ID a is later than b.
func newer(a, b uint16, wide bool) bool {
	half := uint16(1) << 6
	if wide {
		half = 1 << 14
	}
	n := ahead(a, b, wide)
	return n != 0 && n < half
}

// startEpoch sets the offsets so that the picture ID of p follows the last one sent.
func (s *pictureIDs) startEpoch(p *relay.Packet) {
	n, ok := s.read(p)
	if !ok {
		return
	}
	if s.started {
		s.shift = s.last + 1 - n.picture
		s.shiftTL0 = s.lastTL0 + 1 - n.tl0
	}
	s.started, s.newest = true, n.picture
}

// forward returns the rewritten picture ID and TL0PICIDX for an in-order packet.
func (s *pictureIDs) forward(p *relay.Packet) (uint16, uint8) {
	n, ok := s.read(p)
	if !ok {
		return 0, 0
	}
	if newer(n.picture, s.newest, n.wide) {
		s.newest = n.picture
	}
	s.last, s.lastTL0 = n.picture+s.shift, n.tl0+s.shiftTL0
	return s.last, s.lastTL0
}

// skip closes the gap left by a dropped frame. It takes effect on the frame's first packet.
func (s *pictureIDs) skip(p *relay.Packet) {
	if s.codec != codec.VP8 {
		return
	}
	if n, ok := s.read(p); ok && newer(n.picture, s.newest, n.wide) {
		s.newest = n.picture
		s.shift--
	}
}

// omitted closes the gap left by frames that an upstream node omitted before p. It is called only if no packets were
// lost immediately before p.
func (s *pictureIDs) omitted(p *relay.Packet) {
	if s.codec != codec.VP8 {
		return
	}
	if n, ok := s.read(p); ok && newer(n.picture, s.newest, n.wide) {
		s.shift -= ahead(n.picture, s.newest, n.wide) - 1
		s.newest = n.picture - 1
	}
}

// offsets returns the current offsets, which are saved for a missing packet in case it arrives later.
func (s *pictureIDs) offsets() (uint16, uint8) { return s.shift, s.shiftTL0 }

// late returns the rewritten picture ID and TL0PICIDX for a late packet, using the offsets saved for it.
func (s *pictureIDs) late(p *relay.Packet, shift uint16, shiftTL0 uint8) (uint16, uint8) {
	n, ok := s.read(p)
	if !ok {
		return 0, 0
	}
	return n.picture + shift, n.tl0 + shiftTL0
}

// appendPayload appends a payload with the picture ID and TL0PICIDX from o. It parses before it copies, because a read
// just after the copy would wait for all of its stores.
func (s *pictureIDs) appendPayload(dst, payload []byte, o Out) []byte {
	at := len(dst)
	switch s.codec {
	case codec.VP8:
		if d, ok := codec.ParseVP8(payload); ok {
			dst = append(dst, payload...)
			d.Rewrite(dst[at:], o.Picture, o.TL0)
			return dst
		}
	case codec.VP9:
		if d, ok := codec.ParseVP9(payload); ok {
			dst = append(dst, payload...)
			d.Rewrite(dst[at:], o.Picture, o.TL0)
			return dst
		}
	}
	return append(dst, payload...)
}
