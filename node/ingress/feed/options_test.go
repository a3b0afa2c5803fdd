package feed

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"maille/node/ingress/av"
	"maille/proto/livekit"
)

func videoOptions(o *livekit.IngressVideoEncodingOptions) Options {
	return Options{Video: &livekit.IngressVideoOptions{EncodingOptions: &livekit.IngressVideoOptions_Options{Options: o}}}
}

func TestCheckOptions(t *testing.T) {
	type video = livekit.IngressVideoEncodingOptions
	audio := func(o *livekit.IngressAudioEncodingOptions) Options {
		return Options{Audio: &livekit.IngressAudioOptions{EncodingOptions: &livekit.IngressAudioOptions_Options{Options: o}}}
	}
	disabled := videoOptions(&video{VideoCodec: livekit.VideoCodec_VP8})
	disabled.Codecs = []string{"video/h264"}
	for want, o := range map[string]Options{
		"<nil>":               videoOptions(&video{FrameRate: 15, Layers: []*livekit.VideoLayer{{Width: 640, Height: 360}}}),
		"video.preset":        {Video: &livekit.IngressVideoOptions{EncodingOptions: &livekit.IngressVideoOptions_Preset{Preset: 99}}},
		"H264_BASELINE or":    videoOptions(&video{VideoCodec: livekit.VideoCodec_H264_HIGH}),
		"room.enabled_codecs": disabled,
		"frame_rate":          videoOptions(&video{FrameRate: math.NaN()}),
		"at most 3":           videoOptions(&video{Layers: make([]*livekit.VideoLayer, 4)}),
		"width and height":    videoOptions(&video{Layers: []*livekit.VideoLayer{nil}}),
		"layers: bitrate":     videoOptions(&video{Layers: []*livekit.VideoLayer{{Width: 640, Height: 360, Bitrate: 500}}}),
		"channels":            audio(&livekit.IngressAudioEncodingOptions{Channels: 6}),
		"OPUS":                audio(&livekit.IngressAudioEncodingOptions{AudioCodec: livekit.AudioCodec_AAC}),
		"options.bitrate":     audio(&livekit.IngressAudioEncodingOptions{Bitrate: 96}),
	} {
		if got := fmt.Sprint(CheckOptions(o)); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestDefaultEncodingFitsInput(t *testing.T) {
	for want, in := range map[string]av.Stream{
		"30 [{320 180 237500} {640 360 671751} {1280 720 1900000}]": {Width: 1920, Height: 1080, FrameRate: 60},
		"24 [{180 320 237500} {360 640 671751} {720 1280 1900000}]": {Width: 1080, Height: 1920, FrameRate: 24},
		"30 [{320 180 237500} {640 360 671751}]":                    {Width: 640, Height: 360},
		"30 [{160 120 104189}]":                                     {Width: 161, Height: 121},
		"25 [{320 180 237500} {640 360 671751} {1024 576 1359529}]": {Width: 720, Height: 576, PixelAspect: 64.0 / 45, FrameRate: 25},
		"15 [{320 180 237500} {640 360 671751} {1280 720 1900000}]": {FrameRate: 15},
	} {
		e, _ := Options{}.video()
		e = e.fit(&in)
		if got := fmt.Sprint(e.frameRate, e.layers); got != want {
			t.Errorf("%dx%d: got %s, want %s", in.Width, in.Height, got, want)
		}
	}
	if e, _ := (Options{Codecs: []string{"video/vp8"}}).video(); e.codec != av.VP8 {
		t.Errorf("got %s although it is disabled", e.codec)
	}
}
