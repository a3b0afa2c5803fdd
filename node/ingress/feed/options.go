package feed

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"maille/node/ingress/av"
	"maille/proto/livekit"
	"maille/relay"
)

// Options says how to publish an input.
type Options struct {
	// A preset or encoding options in Audio or Video make that stream transcoded.
	Audio *livekit.IngressAudioOptions
	Video *livekit.IngressVideoOptions
	// Transcode disables pass-through for both streams.
	Transcode bool
	// Codecs lists the MIME types that may be published. Empty means all.
	Codecs []string
}

// Limits of the encoding options. Those of video are the same as for recordings, and those of audio come from Opus and
// from the size of a packet.
const (
	minLayerSide    = 16
	maxLayerSide    = 3840
	maxFrameRate    = 60
	minVideoBitrate = 10_000
	maxVideoBitrate = 50_000_000
	minAudioBitrate = 6_000
	maxAudioBitrate = 320_000
)

// CheckOptions returns an error that says what is wrong with o, if anything is.
func CheckOptions(o Options) error {
	_, audioErr := o.audio()
	_, videoErr := o.video()
	return cmp.Or(audioErr, videoErr)
}

func (o Options) allows(c av.Codec) bool {
	return len(o.Codecs) == 0 || slices.ContainsFunc(o.Codecs, func(mime string) bool { return strings.EqualFold(mime, string(c)) })
}

// audioEncoding is the target of audio transcoding.
type audioEncoding struct{ channels, bitrate int }

// audioPresets has LiveKit's values.
var audioPresets = map[livekit.IngressAudioEncodingPreset]audioEncoding{
	livekit.IngressAudioEncodingPreset_OPUS_STEREO_96KBPS: {2, 96_000},
	livekit.IngressAudioEncodingPreset_OPUS_MONO_64KBS:    {1, 64_000},
}

func (o Options) audio() (audioEncoding, error) {
	given := o.Audio.GetOptions()
	if given == nil {
		e, ok := audioPresets[o.Audio.GetPreset()]
		if !ok {
			return e, fmt.Errorf("audio.preset %d is unknown", o.Audio.GetPreset())
		}
		return e, nil
	}
	e := audioEncoding{channels: int(cmp.Or(given.Channels, 2))}
	e.bitrate = int(cmp.Or(given.Bitrate, 32_000*uint32(e.channels+1))) // as in the presets
	switch {
	case given.AudioCodec != livekit.AudioCodec_DEFAULT_AC && given.AudioCodec != livekit.AudioCodec_OPUS:
		return e, fmt.Errorf("audio.options.audio_codec must be OPUS, got %s", given.AudioCodec)
	case given.Channels > 2:
		return e, fmt.Errorf("audio.options.channels must be 1 or 2, got %d", given.Channels)
	case e.bitrate < minAudioBitrate || e.bitrate > maxAudioBitrate:
		return e, fmt.Errorf("audio.options.bitrate must be between %d and %d bit/s, got %d", minAudioBitrate, maxAudioBitrate, given.Bitrate)
	}
	return e, nil
}

// layer is a simulcast layer. Its bitrate is in bit/s.
type layer struct{ width, height, bitrate int }

// resized returns l at another size, with a bitrate that gives about the same quality.
func (l layer) resized(width, height int) layer {
	ratio := math.Pow(float64(width*height)/float64(l.width*l.height), 0.75)
	return layer{width, height, max(int(float64(l.bitrate)*ratio), minVideoBitrate)}
}

// videoEncoding is the target of video transcoding.
type videoEncoding struct {
	codec     av.Codec
	frameRate float64
	layers    []layer // smallest first
}

func (e videoEncoding) top() layer { return e.layers[len(e.layers)-1] }

var (
	hd     = layer{1280, 720, 1_900_000}
	fullHD = layer{1920, 1080, 3_500_000}
)

// videoPresets has LiveKit's values.
var videoPresets = map[livekit.IngressVideoEncodingPreset]videoEncoding{
	livekit.IngressVideoEncodingPreset_H264_720P_30FPS_3_LAYERS:              preset(hd, 30, 3),
	livekit.IngressVideoEncodingPreset_H264_1080P_30FPS_3_LAYERS:             preset(fullHD, 30, 3),
	livekit.IngressVideoEncodingPreset_H264_540P_25FPS_2_LAYERS:              preset(layer{960, 540, 1_000_000}, 25, 2),
	livekit.IngressVideoEncodingPreset_H264_720P_30FPS_1_LAYER:               preset(hd, 30, 1),
	livekit.IngressVideoEncodingPreset_H264_1080P_30FPS_1_LAYER:              preset(fullHD, 30, 1),
	livekit.IngressVideoEncodingPreset_H264_720P_30FPS_3_LAYERS_HIGH_MOTION:  preset(layer{1280, 720, 2_500_000}, 30, 3),
	livekit.IngressVideoEncodingPreset_H264_1080P_30FPS_3_LAYERS_HIGH_MOTION: preset(layer{1920, 1080, 4_500_000}, 30, 3),
	livekit.IngressVideoEncodingPreset_H264_540P_25FPS_2_LAYERS_HIGH_MOTION:  preset(layer{960, 540, 1_300_000}, 25, 2),
	livekit.IngressVideoEncodingPreset_H264_720P_30FPS_1_LAYER_HIGH_MOTION:   preset(layer{1280, 720, 2_500_000}, 30, 1),
	livekit.IngressVideoEncodingPreset_H264_1080P_30FPS_1_LAYER_HIGH_MOTION:  preset(layer{1920, 1080, 4_500_000}, 30, 1),
}

// preset returns an encoding in which each layer is half as wide as the next.
func preset(top layer, frameRate float64, layers int) videoEncoding {
	e := videoEncoding{frameRate: frameRate}
	for i := layers - 1; i >= 0; i-- {
		e.layers = append(e.layers, top.resized(top.width>>i, top.height>>i))
	}
	return e
}

func (o Options) video() (videoEncoding, error) {
	e, ok := videoPresets[o.Video.GetPreset()]
	if !ok {
		return e, fmt.Errorf("video.preset %d is unknown", o.Video.GetPreset())
	}
	given := o.Video.GetOptions()
	switch codec := given.GetVideoCodec(); {
	case codec == livekit.VideoCodec_H264_BASELINE, codec == livekit.VideoCodec_DEFAULT_VC && o.allows(av.H264):
		e.codec = av.H264
	case codec == livekit.VideoCodec_VP8, codec == livekit.VideoCodec_DEFAULT_VC:
		e.codec = av.VP8
	default:
		return e, fmt.Errorf("video.options.video_codec must be H264_BASELINE or VP8, got %s", codec)
	}
	e.frameRate = cmp.Or(given.GetFrameRate(), e.frameRate)
	switch {
	case given.GetVideoCodec() != livekit.VideoCodec_DEFAULT_VC && !o.allows(e.codec):
		return e, fmt.Errorf("video.options.video_codec %s is not in the server's room.enabled_codecs", given.VideoCodec)
	case !(e.frameRate >= 1 && e.frameRate <= maxFrameRate): // also true for NaN
		return e, fmt.Errorf("video.options.frame_rate must be between 1 and %d, got %g", maxFrameRate, e.frameRate)
	case len(given.GetLayers()) > relay.MaxSpatial:
		return e, fmt.Errorf("video.options.layers can have at most %d entries, got %d", relay.MaxSpatial, len(given.Layers))
	case len(given.GetLayers()) == 0:
		return e, nil
	}
	e.layers = nil
	for _, l := range given.Layers {
		if min(l.GetWidth(), l.GetHeight()) < minLayerSide || max(l.Width, l.Height) > maxLayerSide {
			return e, fmt.Errorf("video.options.layers: width and height must be between %d and %d, got %dx%d", minLayerSide, maxLayerSide, l.GetWidth(), l.GetHeight())
		}
		if l.Bitrate != 0 && (l.Bitrate < minVideoBitrate || l.Bitrate > maxVideoBitrate) {
			return e, fmt.Errorf("video.options.layers: bitrate must be between %d and %d bit/s, got %d", minVideoBitrate, maxVideoBitrate, l.Bitrate)
		}
		next := hd.resized(int(l.Width), int(l.Height))
		next.bitrate = cmp.Or(int(l.Bitrate), next.bitrate)
		e.layers = append(e.layers, next)
	}
	slices.SortStableFunc(e.layers, func(a, b layer) int { return cmp.Compare(a.width*a.height, b.width*b.height) })
	return e, nil
}

// fit adapts an encoding to its input, which is never scaled up or given a higher frame rate. Each layer takes the
// input's shape, in portrait too. A layer is left out if that makes it almost as large as the next.
func (e videoEncoding) fit(in *av.Stream) videoEncoding {
	if in.FrameRate >= 1 {
		e.frameRate = min(e.frameRate, in.FrameRate)
	}
	width, height := float64(in.Width)*cmp.Or(in.PixelAspect, 1), float64(in.Height)
	if in.Orientation.Transpose {
		width, height = height, width
	}
	even := func(side float64) int { return max(int(math.Round(side))&^1, minLayerSide) }
	var layers []layer
	for _, l := range slices.Backward(e.layers) {
		w, h := float64(l.width), float64(l.height)
		if width > 0 && height > 0 {
			scale := min(max(w, h)/max(width, height), min(w, h)/min(width, height), 1)
			w, h = width*scale, height*scale
		}
		if l = l.resized(even(w), even(h)); len(layers) == 0 || l.width*5 < layers[0].width*4 {
			layers = slices.Insert(layers, 0, l)
		}
	}
	e.layers = layers
	return e
}
