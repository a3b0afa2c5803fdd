// Package codec inspects RTP packets to find frame boundaries, keyframes and the layer that each packet belongs to. It
// reads only payload descriptors, header extensions and the bytes that end-to-end encryption leaves in the clear: the
// first byte of a VP8 frame or of an H.264 or H.265 NAL unit. If a packet cannot be parsed, its fields are left unset.
package codec

import (
	"strings"

	"maille/relay"
)

// Codec identifies an RTP payload format.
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
	case PCMU, PCMA, G722: // G.722 too, although it samples at 16,000 Hz (RFC 3551 section 4.5.2)
		return 8000
	}
	return 90000
}

// Scalable reports whether one encoding of the codec can carry several spatial layers (SVC).
func (c Codec) Scalable() bool { return c == VP9 || c == AV1 }

// Inspector parses the packets of one encoding. It is not safe for concurrent use.
type Inspector struct {
	codec Codec
	deps  *Structure // latest dependency structure, taken from a keyframe
	next  *Structure // scratch space for parsing the next structure
	// switchable holds, for each spatial layer, a mask of the temporal layers that a decoder may switch up to at their
	// next frame. It is set by the latest frame of the base temporal layer.
	switchable [maxSpatialIDs]uint8
}

// NewInspector returns an inspector for a MIME type.
func NewInspector(mime string) *Inspector { return &Inspector{codec: Of(mime)} }

// Inspect sets the Keyframe, FrameStart, Temporal and SwitchPoint fields of p. If the encoding can carry spatial layers
// (Encoding is 0 and the codec is VP9 or AV1), it also sets Spatial, OwnLayerOnly and ActiveLayers. The caller must
// have set Payload, Descriptor and Encoding.
func (i *Inspector) Inspect(p *relay.Packet) {
	if i.codec == VP9 {
		i.InspectRelayed(p)
	}
	if p.Descriptor != nil && i.codec != VP8 {
		if d, ok := i.parseDescriptor(p); ok {
			p.Keyframe = d.Structured
			p.FrameStart = d.Start && (d.Spatial == 0 || d.Structured)
			p.SwitchPoint = i.isSwitchPoint(&d)
			setLayer(p, d.Spatial, d.Temporal)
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
			i.temporalFromDescriptor(p)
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

// InspectRelayed sets OwnLayerOnly and ActiveLayers, the only results of Inspect that are not sent over links. VP9
// carries both in its payload descriptor, whether or not there is a dependency descriptor. AV1 without a dependency
// descriptor exposes no layer information and is forwarded in full.
func (i *Inspector) InspectRelayed(p *relay.Packet) {
	switch {
	case i.codec == VP9:
		if d, ok := ParseVP9(p.Payload); ok {
			p.OwnLayerOnly, p.ActiveLayers = d.NotUpward, min(d.SpatialLayers, relay.MaxSpatial)
		}
	case i.codec == AV1 && p.Descriptor != nil:
		if d, ok := i.parseDescriptor(p); ok {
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

// temporalFromDescriptor sets the temporal layer of a VP8 packet from its dependency descriptor. When Chromium sends a
// dependency descriptor, it omits the optional fields of the VP8 payload descriptor.
func (i *Inspector) temporalFromDescriptor(p *relay.Packet) {
	if d, ok := i.parseDescriptor(p); ok {
		p.Temporal = min(d.Temporal, relay.MaxTemporal-1)
		p.SwitchPoint = i.isSwitchPoint(&d) || p.Keyframe || p.Temporal == 0
	}
}

// isSwitchPoint reports whether a decoder may switch up to the frame's temporal layer at this frame. This is signalled
// either by the frame itself or by the latest frame of the base temporal layer, which every decoder receives.
func (i *Inspector) isSwitchPoint(d *Descriptor) bool {
	up, own := &i.switchable[d.Spatial], uint8(1)<<d.Temporal
	may := d.Switch || *up&own != 0
	if d.Start {
		*up &^= own
		if d.Temporal == 0 {
			*up = d.Lift &^ own
		}
	}
	return may
}

// parseDescriptor parses the dependency descriptor of p. It returns false if the descriptor is missing or invalid, in
// which case the payload may provide the same information.
func (i *Inspector) parseDescriptor(p *relay.Packet) (Descriptor, bool) {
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

// setLayer sets the layer of a packet, clamped to the range that package relay supports.
func setLayer(p *relay.Packet, spatial, temporal uint8) {
	if p.Encoding == 0 {
		p.Spatial = min(spatial, relay.MaxSpatial-1)
	}
	p.Temporal = min(temporal, relay.MaxTemporal-1)
}

// FrameEnd reports whether p is the last packet of a frame in its spatial layer. A node that drops the upper layers
// sets the RTP marker bit on this packet.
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
