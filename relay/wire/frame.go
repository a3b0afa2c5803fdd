package wire

import (
	"encoding/binary"

	"maille/relay"
)

// minFrame is the size of the smallest frame: the fixed header and a length field, with no payload.
const minFrame = fixedHeader + 2

// fixedHeader is the combined size of the handle, flags, layers, type, seq and timestamp fields (see Frame).
const fixedHeader = 2 + 1 + 1 + 1 + 2 + 4

// Part indicates which part of a packet a frame contains.
type Part uint8

const (
	Whole Part = iota
	FirstHalf
	SecondHalf
)

// Frame is one packet of a stream on a link. Its slices alias the datagram after decoding, and the packet before
// encoding. The wire format is as follows, with bit widths after the colons:
//
//	handle    u16   stream handle, assigned by the receiver when it requested the track
//	flags     u8    see the flag constants
//	layers    u8    encoding:2 spatial:2 temporal:2 prev:2
//	type      u8    marker:1 payload type:7
//	seq       u16   publisher's RTP sequence number
//	timestamp u32   publisher's RTP timestamp
//	prev      0-5   see the prev constants
//	ssrc      u32   optional; the receiver remembers the last value
//	level     u8    voice:1 level:7
//	ext       2+n   lengths of descriptor and capture time, then their data
//	part      u16   second half:1 offset:15
//	length    u16   omitted in the last frame of a full datagram
type Frame struct {
	Handle                      uint16
	Encoding, Spatial, Temporal uint8

	PayloadType uint8
	Marker      bool
	Keyframe    bool
	FrameStart  bool
	SwitchPoint bool

	Seq       uint16
	Timestamp uint32

	// If HasPrev is set, Prev is the sequence number of the previous packet of the same stream and encoding that was
	// sent on this link. If that packet did not arrive, it was lost.
	Prev    uint16
	HasPrev bool

	// Omitted is the number of packets immediately before this one that this node or upstream nodes deliberately
	// skipped.
	Omitted uint16

	SSRC    uint32
	HasSSRC bool

	Level    uint8
	Voice    bool
	HasLevel bool

	Descriptor  []byte
	CaptureTime []byte

	Part Part
	// Offset is the position of the second half within the packet's payload.
	Offset uint16

	Payload []byte

	// Recovered is set by the receiver if parity supplied the frame. It is not encoded.
	Recovered bool
}

const (
	flagKeyframe = 1 << iota
	flagFrameStart
	flagSwitch
	flagLevel
	flagExt
	flagLength
	flagPart
	flagSSRC
)

const (
	prevNext = 0 // no bytes: Prev is Seq-1
	prevBack = 1 // one byte: Seq-Prev; if that byte is 0, two u16 follow: Seq-Prev (0 if no Prev) and Omitted
	prevFull = 2 // two bytes: Prev
	prevNone = 3 // no bytes: there is no Prev
)

// maxExt limits the size of each extension. The longest common one is a dependency descriptor with a template
// structure, at about 100 bytes.
const maxExt = 255

// From sets the fields from a packet. It drops extensions that are too long.
func (f *Frame) From(p *relay.Packet, handle uint16) {
	*f = Frame{
		Handle: handle, Encoding: p.Encoding, Spatial: p.Spatial, Temporal: p.Temporal,
		PayloadType: p.PayloadType, Marker: p.Marker, Keyframe: p.Keyframe,
		FrameStart: p.FrameStart, SwitchPoint: p.SwitchPoint,
		Seq: p.Seq, Timestamp: p.Timestamp, SSRC: p.SSRC, Omitted: p.Omitted,
		Level: p.Level, Voice: p.Voice, HasLevel: p.HasLevel, Payload: p.Payload,
	}
	if len(p.Descriptor) <= maxExt {
		f.Descriptor = p.Descriptor
	}
	if len(p.CaptureTime) <= maxExt {
		f.CaptureTime = p.CaptureTime
	}
}

// Size returns the encoded size in bytes, with or without the length field.
func (f *Frame) Size(withLength bool) int {
	n := fixedHeader + len(f.Payload)
	switch f.prevForm() {
	case prevBack:
		n++
		if f.Omitted > 0 {
			n += 4
		}
	case prevFull:
		n += 2
	}
	if f.HasSSRC {
		n += 4
	}
	if f.HasLevel {
		n++
	}
	if len(f.Descriptor)+len(f.CaptureTime) > 0 {
		n += 2 + len(f.Descriptor) + len(f.CaptureTime)
	}
	if f.Part != Whole {
		n += 2
	}
	if withLength {
		n += 2
	}
	return n
}

func (f *Frame) prevForm() uint8 {
	switch back := f.Seq - f.Prev; {
	case f.Omitted > 0:
		return prevBack
	case !f.HasPrev:
		return prevNone
	case back == 1:
		return prevNext
	case back > 0 && back < 256:
		return prevBack
	}
	return prevFull
}

// Split divides a frame that is too large for one datagram into two halves.
func (f *Frame) Split() (first, second Frame) {
	first, second = *f, *f
	first.Part, second.Part = FirstHalf, SecondHalf
	second.Descriptor, second.CaptureTime = nil, nil
	cut := len(f.Payload) / 2
	first.Payload, second.Payload = f.Payload[:cut], f.Payload[cut:]
	second.Offset = uint16(cut)
	return first, second
}

// FitsIn reports whether the frame fits into one datagram of at most max bytes without Split.
func (f *Frame) FitsIn(max int) bool { return BundleHeader+f.Size(false) <= max }

func (f *Frame) append(b []byte, last bool) []byte {
	var flags uint8
	set := func(on bool, flag uint8) {
		if on {
			flags |= flag
		}
	}
	ext := len(f.Descriptor)+len(f.CaptureTime) > 0
	set(f.Keyframe, flagKeyframe)
	set(f.FrameStart, flagFrameStart)
	set(f.SwitchPoint, flagSwitch)
	set(f.HasLevel, flagLevel)
	set(ext, flagExt)
	set(!last, flagLength)
	set(f.Part != Whole, flagPart)
	set(f.HasSSRC, flagSSRC)

	form := f.prevForm()
	b = binary.BigEndian.AppendUint16(b, f.Handle)
	b = append(b, flags, f.Encoding<<6|f.Spatial<<4|f.Temporal<<2|form, bit7(f.Marker)|f.PayloadType&0x7f)
	b = binary.BigEndian.AppendUint16(b, f.Seq)
	b = binary.BigEndian.AppendUint32(b, f.Timestamp)
	switch form {
	case prevBack:
		b = f.appendBack(b)
	case prevFull:
		b = binary.BigEndian.AppendUint16(b, f.Prev)
	}
	if f.HasSSRC {
		b = binary.BigEndian.AppendUint32(b, f.SSRC)
	}
	if f.HasLevel {
		b = append(b, bit7(f.Voice)|f.Level&0x7f)
	}
	if ext {
		b = append(b, uint8(len(f.Descriptor)), uint8(len(f.CaptureTime)))
		b = append(append(b, f.Descriptor...), f.CaptureTime...)
	}
	switch f.Part {
	case FirstHalf:
		b = binary.BigEndian.AppendUint16(b, 0)
	case SecondHalf:
		b = binary.BigEndian.AppendUint16(b, 1<<15|f.Offset)
	}
	if !last {
		b = binary.BigEndian.AppendUint16(b, uint16(len(f.Payload)))
	}
	return append(b, f.Payload...)
}

func (f *Frame) appendBack(b []byte) []byte {
	back := f.Seq - f.Prev
	if f.Omitted == 0 {
		return append(b, uint8(back))
	}
	if !f.HasPrev {
		back = 0
	}
	b = binary.BigEndian.AppendUint16(append(b, 0), back)
	return binary.BigEndian.AppendUint16(b, f.Omitted)
}

func bit7(on bool) uint8 {
	if on {
		return 0x80
	}
	return 0
}
