package stream

import (
	"slices"

	"github.com/pion/rtp/codecs"

	"maille/relay"
	"maille/relay/codec"
)

// maxFrameSize limits the size of a frame in bytes. A keyframe of a 4K screen share is under 2 MiB.
const maxFrameSize = 8 << 20

// Frame is one encoded video frame or one audio packet.
type Frame struct {
	Encoding  uint8
	SSRC      uint32
	Timestamp uint32 // RTP
	Arrived   int64  // arrival of the first packet, in relay.Now nanoseconds
	Key       bool
	// Level is the audio level in -dBov. It is 127 for silence or if unknown.
	Level uint8
	// Width and Height are the size in pixels that a VP9 keyframe signals. Otherwise they are 0.
	Width, Height int
	// Data is in container format: OBUs with size fields for AV1, NAL units with 4-byte length prefixes for H.264 and
	// H.265, and a superframe for VP9 with several spatial layers.
	Data []byte
}

// builder assembles frames from in-order packets. It does no I/O.
type builder struct {
	codec        codec.Codec
	depacketizer interface{ Unmarshal([]byte) ([]byte, error) }
	// frame is the frame being assembled, if open is true.
	frame  Frame
	open   bool
	starts []int // where the spatial layers of a VP9 picture start in frame.Data
	// widths and heights are the sizes of the spatial layers, from the picture's scalability structure.
	widths, heights []uint16
	// broken is true from a loss until the next keyframe, because the frames in between depend on the lost frame.
	broken   bool
	encoding uint8 // encoding of the current packets
	frames   int
	last     uint32 // RTP timestamp of the latest audio packet
}

func video(c codec.Codec) bool { return c != codec.Opus && c != codec.RED }

func newBuilder(c codec.Codec) *builder {
	b := &builder{codec: c, broken: video(c)}
	b.reset()
	return b
}

// restart switches to another encoding or to a new sequence number space.
func (b *builder) restart(encoding uint8) {
	b.reset()
	b.encoding, b.broken = encoding, video(b.codec)
}

// reset drops the frame being assembled.
func (b *builder) reset() {
	b.clear()
	switch b.codec {
	case codec.VP8:
		b.depacketizer = new(codecs.VP8Packet)
	case codec.VP9:
		b.depacketizer = new(codecs.VP9Packet)
	case codec.H264:
		b.depacketizer = &codecs.H264Packet{IsAVC: true}
	case codec.H265:
		b.depacketizer = new(codecs.H265Depacketizer)
	case codec.AV1:
		b.depacketizer = new(codecs.AV1Depacketizer)
	}
}

func (b *builder) clear() {
	b.open, b.frame, b.starts, b.widths, b.heights = false, Frame{}, b.starts[:0], nil, nil
}

// add consumes the next packet and calls emit for each frame that it completes. lost indicates that packets before p
// are missing, and last that p ends a video frame.
func (b *builder) add(p *relay.Packet, lost, last bool, emit func(Frame)) {
	if !video(b.codec) {
		b.addAudio(p, lost, emit)
		return
	}
	if f, ok := b.addVideo(p, lost, last); ok {
		emit(f)
	}
}

func (b *builder) addVideo(p *relay.Packet, lost, last bool) (Frame, bool) {
	if lost || b.open && p.Timestamp != b.frame.Timestamp {
		b.broken = true
		b.reset()
	}
	if len(p.Payload) == 0 {
		return Frame{}, false
	}
	if !b.open {
		if b.broken && !(p.Keyframe && p.FrameStart) {
			return Frame{}, false
		}
		b.open, b.broken = true, false
		b.frame = Frame{Encoding: p.Encoding, SSRC: p.SSRC, Timestamp: p.Timestamp, Arrived: p.Arrived}
	}
	b.frame.Key = b.frame.Key || p.Keyframe && (p.FrameStart || b.codec != codec.VP9) // upper VP9 layers have their own keyframes
	data, err := b.depacketizer.Unmarshal(slices.Clone(p.Payload))                    // Unmarshal may retain its input
	if err != nil || len(b.frame.Data)+len(data) > maxFrameSize {
		b.broken = true
		b.reset()
		return Frame{}, false
	}
	if v, ok := b.depacketizer.(*codecs.VP9Packet); ok {
		b.noteLayer(v)
	}
	b.frame.Data = append(b.frame.Data, data...)
	if !last {
		return Frame{}, false
	}
	return b.finish()
}

// noteLayer records where a VP9 frame starts. The picture has the size of its highest layer.
func (b *builder) noteLayer(v *codecs.VP9Packet) {
	if v.V {
		b.widths, b.heights = slices.Clone(v.Width), slices.Clone(v.Height)
	}
	if !v.B {
		return
	}
	b.starts = append(b.starts, len(b.frame.Data))
	if at := int(v.SID); at < min(len(b.widths), len(b.heights)) {
		b.frame.Width, b.frame.Height = int(b.widths[at]), int(b.heights[at])
	}
}

func (b *builder) finish() (Frame, bool) {
	f := b.frame
	switch b.codec {
	case codec.VP9:
		f.Data = superframe(f.Data, b.starts)
	case codec.H265:
		f.Data = lengthPrefixed(f.Data)
	}
	b.clear()
	b.frames++
	return f, len(f.Data) > 0
}
