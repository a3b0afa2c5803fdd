// Package codec determines where pictures begin, which are keyframes, and to which layer a packet
// belongs. It reads only payload descriptors, header extensions and the bytes that end-to-end
// encryption leaves readable: one byte of a VP8 frame and the first of an H.264 or H.265 NAL
// unit. If it cannot read a packet, it leaves the fields unset.
package codec

import (
	"strings"

	"maille/relay"
)

// Codec names a payload format.
type Codec uint8

const (
	Unknown Codec = iota
	Opus
	RED
	VP8
	VP9
	H264
	AV1
	H265
	PCMU
	PCMA
	G722
)

var names = map[string]Codec{
	"opus": Opus, "red": RED, "vp8": VP8, "vp9": VP9, "h264": H264, "av1": AV1, "h265": H265,
	"pcmu": PCMU, "pcma": PCMA, "g722": G722,
}

// Of returns the codec of a MIME type such as "video/VP8" or "vp8".
func Of(mime string) Codec {
	if i := strings.IndexByte(mime, '/'); i >= 0 {
		mime = mime[i+1:]
	}
	return names[strings.ToLower(mime)]
}

// ClockRate returns the RTP clock rate in Hz.
func (c Codec) ClockRate() uint32 {
	switch c {
	case Opus, RED:
		return 48000
	case PCMU, PCMA, G722: // of G722 too, which samples at 16,000 Hz (RFC 3551 section 4.5.2)
		return 8000
	}
	return 90000
}

// Scalable reports whether one encoding of the codec can carry several spatial layers (SVC).
func (c Codec) Scalable() bool { return c == VP9 || c == AV1 }

// Inspector reads the packets of one encoding. It is not safe for concurrent use.
type Inspector struct {
	codec Codec
	deps  *Structure // newest dependency structure, from a keyframe
	next  *Structure // reused for reading the next one
	// lifted has, for each spatial layer, the temporal layers that a decoder may start with their
	// next picture. The last picture of the lowest temporal layer sets it.
	lifted [maxSpatialIDs]uint8
}

// NewInspector returns an inspector for a MIME type.
func NewInspector(mime string) *Inspector { return &Inspector{codec: Of(mime)} }

// Inspect sets Keyframe, FrameStart, Temporal and SwitchPoint of p. When the encoding can carry
// spatial layers (Encoding is 0 and the codec is VP9 or AV1), it also sets Spatial, OwnLayerOnly and
// ActiveLayers. Payload, Descriptor and Encoding must be set.
func (i *Inspector) Inspect(p *relay.Packet) {
	if i.codec == VP9 {
		i.InspectRelayed(p)
	}
	if p.Descriptor != nil && i.codec != VP8 {
		if d, ok := i.described(p); ok {
			p.Keyframe = d.Structured
			p.FrameStart = d.Start && (d.Spatial == 0 || d.Structured)
			p.SwitchPoint = i.lifts(&d)
			layer(p, d.Spatial, d.Temporal)
			if i.codec == AV1 {
				i.dependencies(p, &d)
			}
			return
		}
	}
	switch i.codec {
	case Opus, RED, PCMU, PCMA, G722:
		p.FrameStart = len(p.Payload) > 0
	case VP8:
		if d := inspectVP8(p); !d.HasTemporal && p.Descriptor != nil {
			i.timed(p)
		}
	case VP9:
		inspectVP9(p)
	case H264:
		inspectH264(p)
	case AV1:
		inspectAV1(p)
	case H265:
		inspectH265(p)
	}
}

// InspectRelayed sets OwnLayerOnly and ActiveLayers, the only results of Inspect that a link does not
// carry. VP9 has both in its payload descriptor, with or without a dependency descriptor. AV1 without a
// dependency descriptor reveals no layers, and is forwarded whole.
func (i *Inspector) InspectRelayed(p *relay.Packet) {
	switch {
	case i.codec == VP9:
		if d, ok := ParseVP9(p.Payload); ok {
			p.OwnLayerOnly, p.ActiveLayers = d.NotUpward, min(d.SpatialLayers, relay.MaxSpatial)
		}
	case i.codec == AV1 && p.Descriptor != nil:
		if d, ok := i.described(p); ok {
			i.dependencies(p, &d)
		}
	}
}

func (i *Inspector) dependencies(p *relay.Packet, d *Descriptor) {
	p.OwnLayerOnly = !d.NeededAbove
	if d.HasActive {
		p.ActiveLayers = min(i.deps.spatialLayers(d.Active), relay.MaxSpatial)
	}
}

// timed sets the temporal layer of a VP8 packet from its dependency descriptor. If Chromium sends
// one, it omits the optional fields of the VP8 payload descriptor.
func (i *Inspector) timed(p *relay.Packet) {
	if d, ok := i.described(p); ok {
		p.Temporal = min(d.Temporal, relay.MaxTemporal-1)
		p.SwitchPoint = i.lifts(&d) || p.Keyframe || p.Temporal == 0
	}
}

// lifts reports whether a decoder may start the frame's temporal layer with it. Either the frame
// tells so itself, or the last picture of the lowest temporal layer did, which every decoder has.
func (i *Inspector) lifts(d *Descriptor) bool {
	up, own := &i.lifted[d.Spatial], uint8(1)<<d.Temporal
	may := d.Switch || *up&own != 0
	if d.Start {
		*up &^= own
		if d.Temporal == 0 {
			*up = d.Lift &^ own
		}
	}
	return may
}

// described reads the dependency descriptor of p. It returns false if there is none or it is
// invalid; then the payload may have the same information.
func (i *Inspector) described(p *relay.Packet) (Descriptor, bool) {
	if i.next == nil {
		i.next = new(Structure)
	}
	d, err := ParseDescriptor(p.Descriptor, i.deps, i.next)
	if err != nil {
		return d, false
	}
	if d.Structured {
		if i.deps == nil {
			i.deps = new(Structure)
		}
		i.deps, i.next = i.next, i.deps
	}
	return d, true
}

// layer sets the layer of a packet, limited to the layers that package relay knows.
func layer(p *relay.Packet, spatial, temporal uint8) {
	if p.Encoding == 0 {
		p.Spatial = min(spatial, relay.MaxSpatial-1)
	}
	p.Temporal = min(temporal, relay.MaxTemporal-1)
}

// FrameEnd reports whether p is the last packet of a picture in its spatial layer. A node that
// drops the upper layers sets the RTP marker on it.
func (c Codec) FrameEnd(p *relay.Packet) bool {
	switch {
	case len(p.Descriptor) >= mandatoryDescriptor && c != VP8:
		return p.Descriptor[0]&0x40 != 0
	case c == VP9:
		d, ok := ParseVP9(p.Payload)
		return ok && d.End
	}
	return p.Marker
}
