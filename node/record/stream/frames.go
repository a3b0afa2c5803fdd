package stream

import (
	"slices"

	"github.com/pion/rtp/codecs"

	"maille/relay"
	"maille/relay/codec"
)

// maxFrame bounds a frame, in bytes: a keyframe of a 4K screen has less than 2 MiB.
const maxFrame = 8 << 20

// Frame is one encoded picture, or one packet of sound.
type Frame struct {
	Encoding  uint8
	SSRC      uint32
	Timestamp uint32 // RTP
	Arrived   int64  // when its first packet came, in nanoseconds of relay.Now
	Key       bool
	// Level is the loudness of sound in -dBov, 127 for silence or if it is unknown.
	Level uint8
	// Width and Height are the size of a VP9 picture as its keyframes tell it, in pixels, else 0.
	Width, Height int
	// Data is as files hold it: AV1 as OBUs with sizes, H264 and H265 as NAL units behind their
	// length in 4 bytes, VP9 with several spatial layers as a superframe.
	Data []byte
}

// builder makes frames of packets in order. It is pure.
type builder struct {
	codec codec.Codec
	unit  interface{ Unmarshal([]byte) ([]byte, error) }
	// frame is the one under way, if open.
	frame  Frame
	open   bool
	starts []int // where the spatial layers of a VP9 picture start in frame.Data
	// widths and heights are those of the spatial layers, from the scalability structure of the picture.
	widths, heights []uint16
	// broken is true from a loss to the next keyframe: what is between refers to the lost frame.
	broken   bool
	encoding uint8 // of the packets
	frames   int
	last     uint32 // RTP timestamp of the newest packet of sound
}

func video(c codec.Codec) bool { return c != codec.Opus && c != codec.RED }

func newBuilder(c codec.Codec) *builder {
	b := &builder{codec: c, broken: video(c)}
	b.reset()
	return b
}

// begin starts with another encoding, or with new sequence numbers.
func (b *builder) begin(encoding uint8) {
	b.reset()
	b.encoding, b.broken = encoding, video(b.codec)
}

// reset drops the frame under way.
func (b *builder) reset() {
	b.clear()
	switch b.codec {
	case codec.VP8:
		b.unit = new(codecs.VP8Packet)
	case codec.VP9:
		b.unit = new(codecs.VP9Packet)
	case codec.H264:
		b.unit = &codecs.H264Packet{IsAVC: true}
	case codec.H265:
		b.unit = new(codecs.H265Depacketizer)
	case codec.AV1:
		b.unit = new(codecs.AV1Depacketizer)
	}
}

func (b *builder) clear() {
	b.open, b.frame, b.starts, b.widths, b.heights = false, Frame{}, b.starts[:0], nil, nil
}

// add takes the next packet, and passes on what it completes. lost tells that packets are missing
// before it, last that it ends a video frame.
func (b *builder) add(p *relay.Packet, lost, last bool, take func(Frame)) {
	if !video(b.codec) {
		b.sound(p, lost, take)
		return
	}
	if f, ok := b.picture(p, lost, last); ok {
		take(f)
	}
}

func (b *builder) picture(p *relay.Packet, lost, last bool) (Frame, bool) {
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
	b.frame.Key = b.frame.Key || p.Keyframe && (p.FrameStart || b.codec != codec.VP9) // an upper layer of VP9 has keyframes of its own
	data, err := b.unit.Unmarshal(slices.Clone(p.Payload))                            // it may keep parts of its input
	if err != nil || len(b.frame.Data)+len(data) > maxFrame {
		b.broken = true
		b.reset()
		return Frame{}, false
	}
	if v, ok := b.unit.(*codecs.VP9Packet); ok {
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
