package compose

import (
	"context"
	"errors"
	"slices"

	"maille/node/util/ffmpeg"
)

// Outputs describes what a recording asks ffmpeg to produce.
type Outputs struct {
	// Extension is that of the file, without the dot, or "" if no file is wanted.
	Extension string
	Audio     *Audio
	Video     *Video
	// Live is true for streams, HLS and images. Images also sets Stills.
	Live, Stills bool
}

// Check returns an error if ffmpeg is not installed, or lacks something that the outputs need.
func (o Outputs) Check(ctx context.Context) error {
	err := ffmpeg.Require(ctx, o.components())
	if errors.Is(err, ffmpeg.ErrMissing) {
		return ErrMissing
	}
	return err
}

// ErrNoAV1 means that ffmpeg has no software decoder for AV1. Its own decoder, named av1, needs a GPU.
var ErrNoAV1 = errors.New("ffmpeg lacks an AV1 decoder (libdav1d or libaom-av1)")

// CheckAV1 returns ErrNoAV1 unless ffmpeg decodes AV1.
func CheckAV1(ctx context.Context) error {
	for _, name := range []string{"libdav1d", "libaom-av1"} {
		if ffmpeg.Require(ctx, ffmpeg.Decoder.Named(name)) == nil {
			return nil
		}
	}
	return ErrNoAV1
}

// Components returns everything that any recording needs.
func Components() []ffmpeg.Component {
	return slices.Concat(
		Outputs{Extension: "mp4", Audio: &Audio{Codec: "aac"}, Video: new(Video), Live: true, Stills: true}.components(),
		Outputs{Extension: "mp4", Video: &Video{Single: true}}.components(),
		Outputs{Extension: "ogg", Audio: &Audio{Codec: "libopus"}}.components(),
		Outputs{Extension: "mp3", Audio: &Audio{Codec: "libmp3lame"}}.components(),
	)
}

// components lists what Run and Still pass to ffmpeg. Video needs the decoders for what browsers can fall back to,
// because anyone may still join. A track in a rarer codec is left out if ffmpeg cannot decode it.
func (o Outputs) components() (out []ffmpeg.Component) {
	need := func(when bool, kind ffmpeg.Kind, names ...string) {
		if when {
			out = append(out, kind.Named(names...)...)
		}
	}
	need(true, ffmpeg.Muxer, "matroska")
	need(true, ffmpeg.Demuxer, "matroska")
	need(o.Extension != "", ffmpeg.Muxer, o.Extension)
	if a := o.Audio; a != nil {
		need(true, ffmpeg.Demuxer, "f32le")
		need(true, ffmpeg.Decoder, "pcm_f32le")
		need(true, ffmpeg.Filter, "alimiter", "aresample")
		need(o.Extension != "", ffmpeg.Encoder, a.Codec)
		need(o.Live, ffmpeg.Encoder, "aac")
		need(o.Live, ffmpeg.Muxer, "adts")
	}
	if v := o.Video; v != nil && v.Keep != KeepAll {
		inClips := !v.Single || o.Live
		need(true, ffmpeg.Encoder, "libx264")
		need(true, ffmpeg.Decoder, "vp8", vp9Decoder, "h264")
		need(true, ffmpeg.Filter, "color", "format", "scale", "overlay")
		need(v.Single, ffmpeg.Filter, "pad", "setsar")
		need(inClips, ffmpeg.Filter, "concat", "crop", "fps", "setpts", "settb", "split", "tpad", "trim", "xstack")
		need(!v.Single, ffmpeg.Demuxer, "rawvideo")
		need(!v.Single, ffmpeg.Decoder, "rawvideo")
		need(inClips && o.Extension != "", ffmpeg.Demuxer, "concat")
	}
	need(o.Stills, ffmpeg.Encoder, "mjpeg")
	need(o.Stills, ffmpeg.Muxer, "mjpeg")
	need(o.Stills, ffmpeg.Filter, "pad", "setsar")
	return out
}
