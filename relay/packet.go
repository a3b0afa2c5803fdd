package relay

import (
	"sync"
	"sync/atomic"
)

// BufferSize is large enough for any RTP packet on a path with a 1,500-byte MTU.
const BufferSize = 1500

// Packet is a parsed RTP packet of a track, held in a pooled, reference-counted buffer. Its header fields keep the
// publisher's values on every node. All fields are read-only once the packet has been pushed to a track.
type Packet struct {
	Seq       uint16
	Timestamp uint32
	SSRC      uint32
	// PayloadType is the payload type that the publisher used. Each sink translates it to its own payload type for the
	// same codec.
	PayloadType uint8
	Marker      bool

	// Spatial is the simulcast encoding or SVC spatial layer, and Temporal is the temporal layer. For audio, Spatial is
	// 0, and Temporal is 1 if the packet is not from one of the loudest speakers.
	Spatial, Temporal uint8
	// Encoding is the simulcast stream that carries the packet. Each encoding has its own SSRC and sequence number
	// space. It equals Spatial for simulcast and is 0 for SVC and audio.
	Encoding uint8
	// Keyframe is true if the packet can be identified as part of a keyframe without decoding. This is always the case
	// for a keyframe's first packet.
	Keyframe bool
	// FrameStart is true on the first packet of a frame.
	FrameStart bool
	// SwitchPoint is true if a decoder can switch up to this temporal layer at this packet.
	SwitchPoint bool

	// OwnLayerOnly is true if no higher spatial layer is predicted from this frame. ActiveLayers is the number of
	// spatial layers that the publisher encodes from this packet onwards, or 0 if the packet does not specify it.
	// Neither is sent over links; each node parses them from the packet (see codec.Inspector).
	OwnLayerOnly bool
	ActiveLayers uint8

	// Omitted is the number of packets immediately before this one that were deliberately not forwarded (unneeded
	// layers, silence) and must not be counted as lost. It is set by a link or by the track's classifier, and is 0 on
	// packets from a client.
	Omitted uint16

	// Level is the RFC 6464 audio level in -dBov (0 is loudest, 127 is silence). It is valid only if HasLevel is true.
	Level    uint8
	Voice    bool
	HasLevel bool

	// Bodies of the header extensions that are forwarded end to end, or nil if absent. They alias the packet's buffer.
	Descriptor  []byte // AV1 RTP spec dependency descriptor
	CaptureTime []byte // abs-capture-time

	// Payload aliases the packet's buffer. Its bytes are opaque and never modified.
	Payload []byte

	// Arrived is when this node received the packet, in nanoseconds of the node's
	// monotonic clock.
	Arrived int64

	refs  atomic.Int32
	class uint8 // index in sizeClasses
	buf   []byte
}

// Buffer sizes below BufferSize. With its Packet, each fills one of the Go allocator's size classes (384, 768 and 1,408
// bytes).
const (
	smallBufferSize  = 240  // Opus speech
	mediumBufferSize = 616  // redundant audio (RED), and frames of the lowest video layer
	largeBufferSize  = 1256 // video from WebRTC clients, which limit packets to about 1,200 bytes
)

// sizeClasses holds the pools of released packets, by increasing buffer size.
var sizeClasses = [...]struct {
	size int
	pool sync.Pool
}{
	{smallBufferSize, sync.Pool{New: allocate(func(b *[smallBufferSize]byte) []byte { return b[:] })}},
	{mediumBufferSize, sync.Pool{New: allocate(func(b *[mediumBufferSize]byte) []byte { return b[:] })}},
	{largeBufferSize, sync.Pool{New: allocate(func(b *[largeBufferSize]byte) []byte { return b[:] })}},
	{BufferSize, sync.Pool{New: allocate(func(b *[BufferSize]byte) []byte { return b[:] })}},
}

// allocate returns a constructor that puts a packet and its buffer into one allocation, so that reading the packet's
// fields makes the CPU prefetch its bytes.
func allocate[Array any](slice func(*Array) []byte) func() any {
	return func() any {
		both := new(struct {
			packet Packet
			array  Array
		})
		both.packet.buf = slice(&both.array)
		return &both.packet
	}
}

// NewPacket returns an empty packet with one reference and a buffer of BufferSize bytes.
func NewPacket() *Packet { return NewPacketOfSize(BufferSize) }

// NewPacketOfSize is like NewPacket, but the buffer may be as small as size bytes. Tracks keep packets for seconds, so
// readers that know the size save most of a node's memory with it. A size above BufferSize is treated as BufferSize.
func NewPacketOfSize(size int) *Packet {
	class := 0
	for class < len(sizeClasses)-1 && sizeClasses[class].size < size {
		class++
	}
	p := sizeClasses[class].pool.Get().(*Packet)
	p.class = uint8(class)
	if p.refs.Load() != 0 {
		panic("relay: pooled packet still referenced")
	}
	p.reset()
	p.refs.Store(1)
	return p
}

func (p *Packet) reset() {
	p.Seq, p.Timestamp, p.SSRC, p.PayloadType, p.Marker = 0, 0, 0, 0, false
	p.Spatial, p.Temporal, p.Encoding = 0, 0, 0
	p.Keyframe, p.FrameStart, p.SwitchPoint = false, false, false
	p.OwnLayerOnly, p.ActiveLayers, p.Omitted = false, 0, 0
	p.Level, p.Voice, p.HasLevel = 0, false, false
	p.Descriptor, p.CaptureTime, p.Payload = nil, nil, nil
	p.Arrived = 0
}

// Buffer returns the packet's whole backing array, for a reader to fill before
// the packet is parsed.
func (p *Packet) Buffer() []byte { return p.buf }

// Retain adds a reference. The caller must already hold one.
func (p *Packet) Retain() {
	if p.refs.Add(1) <= 1 {
		panic("relay: Retain of a released packet")
	}
}

// Release drops a reference. Dropping the last one returns the buffer to the pool.
func (p *Packet) Release() {
	switch n := p.refs.Add(-1); {
	case n == 0:
		sizeClasses[p.class].pool.Put(p)
	case n < 0:
		panic("relay: packet released twice")
	}
}
