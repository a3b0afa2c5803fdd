package feed

import (
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/ingress/av"
	"maille/node/limits/overload"
	"maille/node/util/ffmpeg"
	"maille/relay/fault"
)

// frameSource is a file.
type frameSource []av.Frame

func (frameSource) live() bool { return false }

func (s frameSource) read(_ context.Context, _ Env, _ *fault.Unit, emit func(av.Frame) error) error {
	for _, f := range s {
		if err := emit(f); err != nil {
			return err
		}
	}
	return nil
}

// lateBFrames returns H.264 whose second frame is a B-frame that the SPS has not announced.
func lateBFrames() (frames frameSource) {
	s := &av.Stream{Video: true, Tag: av.TagH264}
	key := "000001" + sps320 + "000001" + pps + "000001658884"
	for i, text := range []string{key, "000001019e41", key} {
		data, _ := hex.DecodeString(text)
		frames = append(frames, av.Frame{Stream: s, DTS: time.Duration(i) * frameTime, PTS: time.Duration(i) * frameTime, Data: data})
	}
	return frames
}

func TestFormatChangesAreThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var frames frameSource
		for range 21 {
			frames = append(frames, av.Frame{Stream: &av.Stream{Tag: av.TagOpus}, Data: []byte{0xf8, 0xff, 0xfe}})
		}
		start := time.Now()
		if err := record(t.Context(), testEnv(nil), frames, Options{}).err; err != nil || time.Since(start) < 20*minResetInterval {
			t.Errorf("got %v after %v", err, time.Since(start))
		}
	})
}

func TestMissingFFmpeg(t *testing.T) {
	t.Setenv("PATH", "")
	aac := frameSource{{Stream: &av.Stream{Tag: av.TagAAC}, Data: []byte{1}}}
	for want, source := range map[string]Source{"transcode the audio": aac, "B-frames": lateBFrames()} {
		if err := record(t.Context(), testEnv(nil), source, Options{}).err; !errors.Is(err, ffmpeg.ErrMissing) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestTranscodingNeedsASlot(t *testing.T) {
	needFFmpeg(t)
	env := testEnv(nil)
	env.Encoders = overload.NewEncoders(1)
	release, _ := env.Encoders.Try()
	got := record(t.Context(), env, lateBFrames(), Options{})
	if !errors.Is(got.err, ErrBusy) || slices.ContainsFunc(got.video[0].frames[0], func(f received) bool { return !f.key }) {
		t.Errorf("got %v, and frames %v", got.err, got.video[0].frames[0])
	}
	release()
	if err := record(t.Context(), env, lateBFrames(), Options{}).err; errors.Is(err, ErrBusy) || env.Encoders.InUse() != 0 {
		t.Errorf("got %v, with %d slots in use", err, env.Encoders.InUse())
	}
}

// If no encoder is free, a stream with rare keyframes goes on as it is.
func TestRareKeyframesAreTranscodedIfPossible(t *testing.T) {
	needFFmpeg(t)
	for slots, want := range []string{"", "the video has too few keyframes"} {
		env := testEnv(nil)
		env.Encoders = overload.NewEncoders(1)
		if slots == 0 {
			env.Encoders.Force()
		}
		v := videoPath{path: path{session: &session{ctx: t.Context(), env: env}}}
		for _, dts := range []time.Duration{time.Minute, time.Minute + maxKeyframeInterval, 2 * time.Minute} {
			if v.preferred != "" {
				t.Fatalf("transcoding before %v", dts)
			}
			f := av.Frame{Stream: new(av.Stream), DTS: dts, Key: true}
			v.gop.add(f, true)
			v.considerTranscoding(f, true)
		}
		if got := v.reasonToTranscode(&av.Stream{Tag: av.TagH264}); got != want {
			t.Errorf("with %d slots: got %q, want %q", slots, got, want)
		}
	}
}

func TestLongSlidesDoNotTimeOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := &transcoder{backlog: make(chan av.Frame, maxBacklogFrames)}
		for i := range maxHeldFrames + 1 {
			time.Sleep(time.Minute)
			if err := silent.write(av.Frame{Key: true}); (err != nil) != (i == maxHeldFrames) {
				t.Errorf("frame %d: got %v", i, err)
			}
		}
	})
}
