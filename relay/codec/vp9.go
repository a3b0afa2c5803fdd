package codec

import "maille/relay"

// VP9Descriptor is the payload descriptor that precedes each VP9 payload (RFC 9628 section 4.2). Absent fields are
// zero.
type VP9Descriptor struct {
	Inter      bool // inter-picture predicted
	Start, End bool // first or last packet of a frame in its spatial layer
	NotUpward  bool // not a reference for higher spatial layers of this picture (Z bit)

	HasPicture bool
	Wide       bool   // Picture is 15 bits wide rather than 7
	Picture    uint16 // picture ID

	Layered           bool
	Spatial, Temporal uint8
	SwitchUp          bool // a decoder may switch up to this temporal layer here
	InterLayer        bool // predicted from the spatial layer below
	TL0               uint8

	SpatialLayers uint8 // number of layers in the scalability structure, or 0 if there is none

	Size      int // descriptor size in bytes
	pictureAt int
	tl0At     int // 0 if TL0PICIDX is absent
}

// ParseVP9 parses the descriptor at the start of a payload. It returns false if the descriptor is truncated.
func ParseVP9(b []byte) (d VP9Descriptor, ok bool) {
	r := reader{b: b}
	flags := r.byte()
	flexible := flags&0x10 != 0
	d.Inter, d.Start, d.End, d.NotUpward = flags&0x40 != 0, flags&0x08 != 0, flags&0x04 != 0, flags&0x01 != 0
	if flags&0x80 != 0 {
		d.HasPicture, d.pictureAt = true, r.at
		v := r.byte()
		d.Picture = uint16(v & 0x7f)
		if v&0x80 != 0 {
			d.Wide = true
			d.Picture = d.Picture<<8 | uint16(r.byte())
		}
	}
	if flags&0x20 != 0 {
		v := r.byte()
		d.Layered = true
		d.Temporal, d.SwitchUp, d.Spatial, d.InterLayer = v>>5, v&0x10 != 0, v>>1&7, v&1 != 0
		if !flexible {
			d.tl0At = r.at
			d.TL0 = r.byte()
		}
	}
	if flexible && d.Inter {
		for range 3 { // at most three references
			if r.byte()&1 == 0 {
				break
			}
		}
	}
	if flags&0x02 != 0 {
		d.SpatialLayers = r.scalability()
	}
	d.Size = r.at
	return d, !r.short
}

// scalability reads the scalability structure and returns its number of spatial layers.
func (r *reader) scalability() (layers uint8) {
	v := r.byte()
	layers = v>>5 + 1
	if v&0x10 != 0 {
		r.skip(4 * int(layers)) // width and height of each spatial layer
	}
	if v&0x08 != 0 {
		for range r.byte() {
			r.skip(int(r.byte() >> 2 & 3)) // reference indices of one picture in the picture group
		}
	}
	return layers
}

// reader reads from a byte slice. Reading past the end returns zeros and sets short.
type reader struct {
	b     []byte
	at    int
	short bool
}

func (r *reader) byte() uint8 {
	if r.at >= len(r.b) {
		r.short = true
		return 0
	}
	r.at++
	return r.b[r.at-1]
}

func (r *reader) skip(n int) {
	if n > len(r.b)-r.at {
		r.short, n = true, len(r.b)-r.at
	}
	r.at += n
}

// Rewrite writes a new picture ID and TL0PICIDX into payload, which must be a copy of the payload that d was parsed
// from. It changes only fields that are present, and never their size.
func (d *VP9Descriptor) Rewrite(payload []byte, picture uint16, tl0 uint8) {
	if d.HasPicture {
		if d.Wide {
			payload[d.pictureAt], payload[d.pictureAt+1] = 0x80|uint8(picture>>8), uint8(picture)
		} else {
			payload[d.pictureAt] = uint8(picture & 0x7f)
		}
	}
	if d.tl0At != 0 {
		payload[d.tl0At] = tl0
	}
}

func inspectVP9(p *relay.Packet) {
	d, ok := ParseVP9(p.Payload)
	if !ok || len(p.Payload) == d.Size {
		return
	}
	p.Keyframe = d.Start && !d.Inter
	// If the publisher has disabled its lowest layers, a keyframe starts at a higher layer.
	p.FrameStart = d.Start && (d.Spatial == 0 || !d.Inter && !d.InterLayer)
	setLayer(p, d.Spatial, d.Temporal)
	p.SwitchPoint = d.SwitchUp || !d.Inter || d.Temporal == 0
}
