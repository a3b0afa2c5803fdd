package codec

import (
	"encoding/binary"

	"maille/relay"
)

// VP8Descriptor is the payload descriptor that precedes each VP8 payload (RFC 7741 section 4.2). Absent fields are
// zero.
type VP8Descriptor struct {
	Start     bool  // first packet of a partition
	Partition uint8 // partition 0 contains the frame header
	NonRef    bool  // no other frame is predicted from this one

	HasPicture bool
	Wide       bool   // Picture is 15 bits wide rather than 7
	Picture    uint16 // picture ID, incremented for each frame

	HasTL0 bool
	TL0    uint8 // incremented for each frame in temporal layer 0

	HasTemporal bool
	Temporal    uint8
	Sync        bool // predicted from temporal layer 0 only

	Size             int // descriptor size in bytes
	pictureAt, tl0At int
}

// ParseVP8 parses the descriptor at the start of a payload. It returns false if the descriptor is truncated.
func ParseVP8(b []byte) (d VP8Descriptor, ok bool) {
	if len(b) < 1 {
		return d, false
	}
	d.Start, d.NonRef, d.Partition = b[0]&0x10 != 0, b[0]&0x20 != 0, b[0]&0x07
	at := 1
	if b[0]&0x80 != 0 {
		if len(b) < 2 {
			return d, false
		}
		at = d.extended(b)
	}
	d.Size = at
	return d, at <= len(b)
}

// extended parses the optional fields and returns the offset of their end, which exceeds len(b) if b is truncated.
func (d *VP8Descriptor) extended(b []byte) int {
	flags, at := b[1], 2
	byteAt := func(i int) uint8 {
		if i < len(b) {
			return b[i]
		}
		return 0
	}
	if flags&0x80 != 0 {
		d.HasPicture, d.pictureAt = true, at
		d.Picture = uint16(byteAt(at) & 0x7f)
		if byteAt(at)&0x80 != 0 {
			d.Wide = true
			d.Picture = d.Picture<<8 | uint16(byteAt(at+1))
			at++
		}
		at++
	}
	if flags&0x40 != 0 {
		d.HasTL0, d.tl0At, d.TL0 = true, at, byteAt(at)
		at++
	}
	if flags&0x30 != 0 {
		if flags&0x20 != 0 {
			d.HasTemporal, d.Temporal, d.Sync = true, byteAt(at)>>6, byteAt(at)&0x20 != 0
		}
		at++
	}
	return at
}

// Rewrite writes a new picture ID and TL0PICIDX into payload, which must be a copy of the payload that d was parsed
// from. It changes only fields that are present, and never their size. The optional key frame index is left unchanged,
// because receivers do not need it.
func (d *VP8Descriptor) Rewrite(payload []byte, picture uint16, tl0 uint8) {
	switch {
	case d.HasPicture && d.Wide:
		binary.BigEndian.PutUint16(payload[d.pictureAt:], 0x8000|picture&0x7fff)
	case d.HasPicture:
		payload[d.pictureAt] = uint8(picture & 0x7f)
	}
	if d.HasTL0 {
		payload[d.tl0At] = tl0
	}
}

// First reports whether the payload starts a frame.
func (d *VP8Descriptor) First() bool { return d.Start && d.Partition == 0 }

// Keyframe reports whether the payload starts a keyframe, which is indicated by a zero in the lowest bit of the frame's
// first byte (RFC 6386 section 9.1).
func (d *VP8Descriptor) Keyframe(payload []byte) bool {
	return d.First() && len(payload) > d.Size && payload[d.Size]&1 == 0
}

func inspectVP8(p *relay.Packet) VP8Descriptor {
	d, ok := ParseVP8(p.Payload)
	if !ok || len(p.Payload) == d.Size {
		return d
	}
	p.FrameStart = d.First()
	p.Keyframe = d.Keyframe(p.Payload)
	p.Temporal = min(d.Temporal, relay.MaxTemporal-1)
	p.SwitchPoint = d.Sync || p.Keyframe || p.Temporal == 0
	return d
}
