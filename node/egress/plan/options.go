package plan

import (
	"cmp"
	"math"
	"slices"
	"time"

	"maille/node/egress/compose"
	"maille/proto/livekit"
)

const (
	// The limits of a composite: 4K video in either orientation.
	maxVideoSide    = 3840 // pixels
	maxFrameRate    = 60
	maxVideoBitrate = 50_000 // kbit/s
	// minVideoSide is the smallest width or height, in pixels, at which a tile fits between the margins of a layout.
	minVideoSide = 32
	// maxKeyframeInterval limits memory use and the latency of live outputs, because video is encoded in whole intervals.
	maxKeyframeInterval = 20 * time.Second
	// liveKeyframeInterval is what streaming platforms recommend.
	liveKeyframeInterval = 2 * time.Second

	// The range of audio bitrates that MP3, AAC and Opus have in common, in kbit/s.
	minAudioBitrate, maxAudioBitrate = 8, 320
	// The default audio bitrates, in kbit/s.
	defaultAudioBitrate, defaultOpusBitrate = 128, 64
	// defaultSampleRate is the rate at which browsers publish audio, in Hz.
	defaultSampleRate = 48000
)

// ffmpeg's names for the audio encoders.
const aacEncoder, opusEncoder, mp3Encoder = "aac", "libopus", "libmp3lame"

var (
	// sampleRates are those that AAC and MP3 have in common, in Hz. Opus has only some of them (RFC 6716 section 2).
	sampleRates     = []int32{8000, 11025, 12000, 16000, 22050, 24000, 32000, 44100, 48000}
	opusSampleRates = []int32{8000, 12000, 16000, 24000, 48000}
)

// Format returns the extension of the file that ffmpeg produces.
func (p *Plan) Format() string {
	codec, anyType := p.options.GetAudioCodec(), p.FileType == livekit.EncodedFileType_DEFAULT_FILETYPE
	switch {
	case !p.AudioOnly || p.FileType == livekit.EncodedFileType_MP4 || anyType && codec == livekit.AudioCodec_AAC:
		return "mp4"
	case p.FileType == livekit.EncodedFileType_MP3 || anyType && codec == livekit.AudioCodec_AC_MP3:
		return "mp3"
	}
	return "ogg"
}

// AudioOptions returns the encoder settings for mixed audio, or nil if there is no audio. MP4 files use AAC, because
// QuickTime and Windows Media Player cannot play Opus in MP4.
//
// Like VideoOptions, it replaces each option that the encoder cannot honour with the nearest valid value.
func (p *Plan) AudioOptions() *compose.Audio {
	if p.VideoOnly {
		return nil
	}
	out := &compose.Audio{Codec: opusEncoder, Bitrate: defaultOpusBitrate, LiveBitrate: defaultAudioBitrate, Rate: defaultSampleRate, Continuous: p.Composite()}
	switch {
	case p.File && p.Format() == "mp3":
		out.Codec, out.Bitrate = mp3Encoder, defaultAudioBitrate
	case !p.File || p.Format() == "mp4" && !p.opus():
		out.Codec, out.Bitrate = aacEncoder, defaultAudioBitrate
	}
	if rate := p.options.GetAudioFrequency(); rate > 0 {
		out.Rate = nearest(sampleRatesOf(out.Codec), rate)
	}
	if b := p.options.GetAudioBitrate(); b > 0 {
		out.Bitrate, out.LiveBitrate = audioBitrate(out.Codec, out.Rate, b), audioBitrate(aacEncoder, out.Rate, b)
	}
	return out
}

// audioBitrate returns the nearest bitrate that an encoder supports at a sample rate, in kbit/s.
func audioBitrate(encoder string, sampleRate int, asked int32) int {
	asked = min(max(asked, minAudioBitrate), maxAudioBitrate)
	switch encoder {
	case mp3Encoder:
		return nearest(mp3Bitrates(sampleRate), asked)
	case aacEncoder: // a frame holds at most 6,144 bits per channel for 1,024 samples (ISO 14496-3 section 4.5.3)
		return min(int(asked), sampleRate*2*6/1000)
	}
	return int(asked)
}

// nearest returns the valid value that is closest to a positive number.
func nearest(valid []int32, asked int32) int {
	distance := func(v int32) int32 { return max(v-asked, asked-v) }
	return int(slices.MinFunc(valid, func(a, b int32) int { return cmp.Compare(distance(a), distance(b)) }))
}

func sampleRatesOf(encoder string) []int32 {
	if encoder == opusEncoder {
		return opusSampleRates
	}
	return sampleRates
}

// VideoOptions returns the encoder settings for video.
func (p *Plan) VideoOptions() *compose.Video {
	o, defaults := p.options, preset(livekit.EncodingOptionsPreset_H264_720P_30)
	clamp := func(v, defaults, limit int32) int { return int(min(cmp.Or(max(v, 0), defaults), limit)) }
	side := func(v, defaults int32) int { return max(clamp(v, defaults, maxVideoSide)&^1, minVideoSide) }
	out := &compose.Video{
		Width: side(o.GetWidth(), defaults.Width), Height: side(o.GetHeight(), defaults.Height),
		FPS: clamp(o.GetFramerate(), defaults.Framerate, maxFrameRate), Bitrate: clamp(o.GetVideoBitrate(), defaults.VideoBitrate, maxVideoBitrate),
		Profile: "main", Layout: ShortLayout(p.layout), Single: !p.WholeRoom(), Turn: !p.sized,
	}
	out.KeyframeInterval = keyframeInterval(p, out.FPS)
	switch o.GetVideoCodec() {
	case livekit.VideoCodec_H264_BASELINE:
		out.Profile = "baseline"
	case livekit.VideoCodec_H264_HIGH:
		out.Profile = "high"
	}
	return out
}

// keyframeInterval returns the number of frames between keyframes. Each HLS segment starts with one, so the interval is
// shortened until it divides the segment duration.
func keyframeInterval(p *Plan, fps int) int {
	seconds := compose.DefaultKeyframeInterval.Seconds()
	switch asked := p.options.GetKeyFrameInterval(); {
	case asked > 0:
		seconds = min(asked, maxKeyframeInterval.Seconds())
	case p.Live.Composed():
		seconds = liveKeyframeInterval.Seconds()
	}
	frames := max(int(math.Round(seconds*float64(fps))), 1)
	for _, s := range p.Live.Segments {
		for int(cmp.Or(s.SegmentDuration, defaultSegmentSeconds))*fps%frames != 0 {
			frames--
		}
	}
	return frames
}

// ImageSize returns the size of the images of an output. A side that it leaves out follows the video's aspect ratio.
func ImageSize(i *livekit.ImageOutput, videoWidth, videoHeight int) (width, height int) {
	switch width, height = int(i.Width), int(i.Height); {
	case width == 0 && height == 0:
		return videoWidth, videoHeight
	case width == 0:
		width = min(max((height*videoWidth+videoHeight/2)/videoHeight, 1), maxImageSize)
	case height == 0:
		height = min(max((width*videoHeight+videoWidth/2)/videoWidth, 1), maxImageSize)
	}
	return width, height
}

// mp3Bitrates returns the bitrates that LAME can encode at a sample rate, in kbit/s.
func mp3Bitrates(sampleRate int) []int32 {
	switch {
	case sampleRate >= 32000: // MPEG-1
		return []int32{32, 40, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320}
	case sampleRate >= 16000: // MPEG-2
		return []int32{8, 16, 24, 32, 40, 48, 56, 64, 80, 96, 112, 128, 144, 160}
	}
	return []int32{8, 16, 24, 32, 40, 48, 56, 64}
}

// preset returns the encoding options of a LiveKit preset.
func preset(p livekit.EncodingOptionsPreset) *livekit.EncodingOptions {
	o := &livekit.EncodingOptions{Width: 1280, Height: 720, Framerate: 30, VideoBitrate: 3000}
	switch p {
	case livekit.EncodingOptionsPreset_H264_720P_60, livekit.EncodingOptionsPreset_PORTRAIT_H264_720P_60:
		o.Framerate, o.VideoBitrate = 60, 4500
	case livekit.EncodingOptionsPreset_H264_1080P_30, livekit.EncodingOptionsPreset_PORTRAIT_H264_1080P_30:
		o.Width, o.Height, o.VideoBitrate = 1920, 1080, 4500
	case livekit.EncodingOptionsPreset_H264_1080P_60, livekit.EncodingOptionsPreset_PORTRAIT_H264_1080P_60:
		o.Width, o.Height, o.Framerate, o.VideoBitrate = 1920, 1080, 60, 6000
	case livekit.EncodingOptionsPreset_PASSTHROUGH:
		o.AudioCodec = livekit.AudioCodec_OPUS
	}
	if p >= livekit.EncodingOptionsPreset_PORTRAIT_H264_720P_30 && p <= livekit.EncodingOptionsPreset_PORTRAIT_H264_1080P_60 {
		o.Width, o.Height = o.Height, o.Width
	}
	return o
}
