// Package av describes the compressed audio and video of an ingress independently of its container, and converts it to
// RTP payloads. It does no I/O.
package av

import "time"

// MaxFrameSize limits one compressed frame, in bytes. A 4K keyframe takes up to 2 MiB.
const MaxFrameSize = 8 << 20

// Codec is a MIME type. It is empty for a codec that only ffmpeg knows.
type Codec string

const (
	H264 Codec = "video/H264"
	H265 Codec = "video/H265"
	VP8  Codec = "video/VP8"
	VP9  Codec = "video/VP9"
	AV1  Codec = "video/AV1"
	Opus Codec = "audio/opus"
	AAC  Codec = "audio/aac"
	MP3  Codec = "audio/mpeg"
	PCMA Codec = "audio/PCMA"
	PCMU Codec = "audio/PCMU"
)

// Tag is the four-character code by which ffmpeg identifies a codec.
type Tag string

const (
	TagH264 Tag = "H264"
	TagH265 Tag = "HEVC"
	TagVP8  Tag = "VP80"
	TagVP9  Tag = "VP90"
	TagAV1  Tag = "AV01"
	TagOpus Tag = "Opus"
	TagAAC  Tag = "\xff\x00\x00\x00"
	TagMP3  Tag = "\x55\x00\x00\x00"
	TagPCMA Tag = "\x06\x00\x00\x00"
	TagPCMU Tag = "\x07\x00\x00\x00"
)

// tagCodecs includes the tags of other containers, which ffmpeg keeps when it copies a stream.
var tagCodecs = map[Tag]Codec{
	TagH264: H264, "h264": H264, "avc1": H264, "AVC1": H264, "avc3": H264, "X264": H264, "x264": H264,
	TagH265: H265, "hev1": H265, "hvc1": H265,
	TagVP8: VP8, TagVP9: VP9, "vp09": VP9, TagAV1: AV1, "av01": AV1,
	TagOpus: Opus, TagAAC: AAC, "mp4a": AAC, TagMP3: MP3, "MP3 ": MP3, TagPCMA: PCMA, TagPCMU: PCMU,
	"oV\x00\x00": "audio/vorbis", "\xac\xf1\x00\x00": "audio/flac", "\x00\x20\x00\x00": "audio/ac3", "\x50\x00\x00\x00": MP3,
}

// Stream is the format of a video or audio stream. It is never modified: a change of format is a new Stream.
type Stream struct {
	Video bool
	Tag   Tag
	// Config is the decoder's configuration, which ffmpeg calls extradata.
	Config []byte
	// Continuous is true if the container's timestamps cannot jump, so that a long gap between two frames is a pause.
	Continuous bool

	// Width and Height are in pixels. Like PixelAspect (width by height of a pixel) and FrameRate, they are 0 if unknown.
	Width, Height          int
	PixelAspect, FrameRate float64
	Interlaced             bool
	Orientation            Orientation
	// BT709 is true if the video is known to have the colour space of HDTV.
	BT709 bool

	SampleRate, Channels int
}

// Orientation turns decoded frames into those to show, by swapping the axes and then mirroring along each.
type Orientation struct{ Transpose, FlipX, FlipY bool }

func (s *Stream) Codec() Codec { return tagCodecs[s.Tag] }

// Frame is a compressed video frame or audio packet. Frames are in decoding order.
type Frame struct {
	Stream *Stream
	// PTS and DTS are the presentation and decoding timestamps.
	PTS, DTS time.Duration
	// Key is true if a decoder can start at this frame.
	Key bool
	// Hidden is true for a video frame that must not be shown, but that later frames refer to.
	Hidden bool
	// Discontinuity is true if the timestamps of both streams are unrelated to earlier ones from this frame on.
	Discontinuity bool
	Data          []byte
}

// Ticks converts a timestamp to the nearest tick of a clock. It does not overflow for any rate below 1 GHz.
func Ticks(t time.Duration, rate int64) int64 {
	return int64(t/time.Second)*rate + (int64(t%time.Second)*rate+int64(time.Second)/2)/int64(time.Second)
}
