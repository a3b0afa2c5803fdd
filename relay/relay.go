package relay

// TrackID identifies a published track across the whole mesh. It is the LiveKit track sid ("TR_" followed by random
// characters), so it is unique without coordination.
type TrackID string

// Kind distinguishes audio from video. Queues drop video before audio.
type Kind uint8

const (
	Audio Kind = iota
	Video
)

func (k Kind) String() string {
	if k == Audio {
		return "audio"
	}
	return "video"
}

// MaxSpatial and MaxTemporal limit the number of layers in a track. WebRTC clients produce at most three simulcast
// encodings or SVC spatial layers, each with up to four temporal layers.
const (
	MaxSpatial  = 3
	MaxTemporal = 4
)

// LayerSet is a bit set of the (spatial, temporal) layers of one track. The spatial index is the encoding for simulcast
// (0 is the lowest resolution) and the spatial layer for SVC. Audio has two layers: (0,0) holds the packets sent while
// the track is among the room's loudest, and (0,1) holds all others. The combined demand of several sinks is the
// bitwise OR of their sets.
type LayerSet uint16

// NoLayers is the empty set, which means that the track has no viewers.
const NoLayers LayerSet = 0

// AllLayers selects every layer that the publisher sends.
const AllLayers LayerSet = 1<<(MaxSpatial*MaxTemporal) - 1

// Layer returns the set that contains only the given layer.
func Layer(spatial, temporal uint8) LayerSet {
	return 1 << (spatial*MaxTemporal + temporal)
}

// UpTo returns the temporal layers 0..temporal of one spatial layer.
func UpTo(spatial, temporal uint8) LayerSet {
	return (1<<(temporal+1) - 1) << (spatial * MaxTemporal)
}

// Spatial returns every temporal layer of one spatial layer.
func Spatial(spatial uint8) LayerSet { return UpTo(spatial, MaxTemporal-1) }

// Has reports whether the set contains the layer.
func (s LayerSet) Has(spatial, temporal uint8) bool {
	return s>>(spatial*MaxTemporal+temporal)&1 != 0
}

// HasSpatial reports whether any temporal layer of the spatial layer is in the set.
func (s LayerSet) HasSpatial(spatial uint8) bool { return s&Spatial(spatial) != 0 }

// Clock maps an RTP timestamp to the publisher's wall-clock time. It comes from an RTCP sender report (RFC 3550 section
// 6.4.1). Every node receives it and derives its own sender reports from it, which clients use to synchronise audio and
// video.
type Clock struct {
	// Spatial is the encoding that the timestamp belongs to. Each encoding has its own RTP timestamp offset.
	Spatial uint8
	// NTP is the publisher's wall-clock time in seconds since 1900, in 32.32 fixed point.
	NTP uint64
	// RTP is the media timestamp of the same instant.
	RTP uint32
	// Arrived is when the mapping reached this node, on the same clock as Packet.Arrived (nanoseconds).
	Arrived int64
}

// Source supplies a track's packets on this node. It is either a publishing client or a link. Its methods never block
// and may be called from any goroutine. They run on behalf of sinks, so a source recovers its own panics.
type Source interface {
	// Demand replaces the set of layers that this node subscribes to.
	Demand(LayerSet)
	// Keyframe requests a keyframe for one spatial layer.
	Keyframe(spatial uint8)
	// Resend requests retransmission of packets that this node has not stored. The source may keep the slice.
	Resend(encoding uint8, seqs []uint16)
}

// Sink receives a track's packets. It is either a subscribing client or a link. Its methods never block, and are called
// by the goroutines that push packets. Calls are serialised within an encoding but may be concurrent across encodings.
type Sink interface {
	// Push delivers one packet. The sink must call Retain to keep the packet after Push returns.
	Push(*Packet)
	// Clock delivers a new RTP-to-NTP mapping.
	Clock(Clock)
	// Close is called when the track has ended. A Push or Clock call already in progress on another goroutine may still
	// arrive after Close.
	Close()
}
