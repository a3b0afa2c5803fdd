package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"maille/node/ingress/av"
	"maille/node/ingress/nut"
	"maille/node/util/ffmpeg"
	"maille/proto/livekit"
)

// audioRetryInterval is the pause after which audio that could not be transcoded is retried.
const audioRetryInterval = 10 * time.Second

// audioPath passes Opus through, and transcodes everything else to Opus. That takes too little CPU to need a slot.
type audioPath struct {
	path
	oversized bool // a packet did not fit into an RTP packet
	retryAt   time.Time
}

func (a *audioPath) push(f av.Frame) error {
	if time.Now().Before(a.retryAt) {
		return nil
	}
	a.oversized = a.oversized || len(f.Data) > av.MaxPayloadSize
	transcode := f.Stream.Codec() != av.Opus || f.Stream.Channels > 2 || a.oversized ||
		a.options.Transcode || a.options.Audio.GetEncodingOptions() != nil
	if f.Stream != a.in || transcode != (a.transcoder != nil) {
		if err := a.start(f, transcode); err != nil {
			return err
		}
	}
	return a.tolerate(a.forward(f))
}

// tolerate keeps a failure of the audio transcoder from ending the video.
func (a *audioPath) tolerate(err error) error {
	if err == nil || a.video.out == nil {
		return err
	}
	a.env.Log.Warn("an ingress continues without its audio", "retry_in", audioRetryInterval, "error", err)
	a.transcoder.stop()
	a.transcoder, a.retryAt = nil, time.Now().Add(audioRetryInterval)
	return nil
}

func (a *audioPath) start(f av.Frame, transcode bool) (err error) {
	if !a.options.allows(av.Opus) {
		return errors.New("the audio cannot be published, because the server's room.enabled_codecs lacks audio/opus")
	}
	a.reset(f)
	encoding, _ := a.options.audio() // Run has checked it
	if !transcode {
		encoding.channels = f.Stream.Channels
	} else if err := ffmpeg.Require(a.ctx, ffmpeg.Encoder.Named("libopus")); err != nil {
		return fmt.Errorf("cannot transcode the audio to Opus: %w", err)
	}
	given := a.options.Audio
	request := &livekit.AddTrackRequest{
		Type: livekit.TrackType_AUDIO, Name: given.GetName(), Source: cmp.Or(given.GetSource(), livekit.TrackSource_MICROPHONE),
		Stereo: encoding.channels == 2, DisableDtx: given.GetOptions().GetDisableDtx(),
	}
	if a.out == nil {
		if a.out, err = a.newOutput(av.Opus, 1, request); err != nil {
			return err
		}
	}
	a.out.Request = request
	if transcode {
		a.transcoder = a.startTranscoder(f.Stream, nil, func(ctx context.Context, feed feeder, progress func()) error {
			args := slices.Concat(ffmpeg.DecoderArgs(), nut.InputArgs(), encoding.args())
			return process{args: args, feeders: []feeder{feed}}.run(ctx, a.unit, func(_ int, f av.Frame) error {
				progress()
				f.PTS -= timestampOffset
				a.out.send(0, f)
				return nil
			})
		})
	}
	a.reportTracks()
	return nil
}

// args returns ffmpeg's output arguments. The resampler fills gaps and removes overlaps of more than 40 ms, so that the
// audio follows its timestamps and stays in sync. The constrained bitrate keeps every packet within the size limit.
func (e audioEncoding) args() []string {
	return []string{
		"-af", "aresample=48000:async=1:min_hard_comp=0.04", "-ac", fmt.Sprint(e.channels),
		"-c:a", "libopus", "-b:a", fmt.Sprint(min(e.bitrate, 256_000*e.channels)), "-vbr", "constrained", "-frame_duration", "20", "-compression_level", "5",
	}
}

func (a *audioPath) state() *livekit.InputAudioState {
	if a.in == nil {
		return nil
	}
	bitrate, _ := a.rates()
	return &livekit.InputAudioState{MimeType: string(a.in.Codec()), AverageBitrate: bitrate, Channels: uint32(a.in.Channels), SampleRate: uint32(a.in.SampleRate)}
}
