package demo

import (
	"context"
	"errors"
	"math"
	"time"

	"maille/bench/load/client"
	"maille/bench/load/clip"
	"maille/node/sip/dsp"
	"maille/proto/livekit"
)

const (
	frameInterval = time.Second / 30
	// clipSize is the index of the clip resolution that the guest sends: 640x360.
	clipSize = 1
	// tuneFrames is the length of the tune in audio frames: 4 s.
	tuneFrames = 200
	// amplitude is the level of the tune relative to full scale, about that of a quiet voice.
	amplitude = .04
)

// tune lists the frequencies of the guest's notes in Hz. All notes have the same length.
var tune = [...]float64{261.6, 329.6, 392, 329.6}

// voice holds the Opus-encoded tune and its audio levels.
type voice struct {
	packets [tuneFrames][]byte
	levels  [tuneFrames]uint8
}

// encodeTune encodes the tune. Each note decays like a bell but never falls silent, because Opus would not transmit
// silence, and a listener could not distinguish it from an interrupted connection.
func encodeTune() (*voice, error) {
	e, err := dsp.NewEncoder(dsp.Opus)
	if err != nil {
		return nil, err
	}
	v := new(voice)
	var meter dsp.Detector
	const note = tuneFrames * dsp.FrameSize / len(tune) // samples
	for i := range v.packets {
		var f dsp.Frame
		for k := range f {
			at := i*dsp.FrameSize + k
			t := float64(at%note) / dsp.Rate
			fade := math.Min(t*50, 1) * (.1 + .9*math.Exp(-4*t))
			f[k] = float32(amplitude * fade * math.Sin(2*math.Pi*tune[at/note]*t))
		}
		v.levels[i], _ = meter.Measure(&f)
		if v.packets[i], err = e.Encode(nil, &f); err != nil {
			return nil, err
		}
	}
	return v, nil
}

// publish publishes a microphone track and a camera track, and sends media until ctx is done.
func publish(ctx context.Context, c *client.Client, v *voice) error {
	camera, err := clip.NewVideo("vp8", clipSize, 0, 0)
	if err != nil {
		return err
	}
	size := clip.Sizes[clipSize]
	microphone, err := c.PublishStream(ctx, "audio/opus", &livekit.AddTrackRequest{Source: livekit.TrackSource_MICROPHONE})
	if err != nil {
		return err
	}
	video, err := c.PublishStream(ctx, "video/VP8", &livekit.AddTrackRequest{
		Type: livekit.TrackType_VIDEO, Source: livekit.TrackSource_CAMERA, Width: uint32(size[0]), Height: uint32(size[1]),
	})
	if err != nil {
		return err
	}
	tick := time.NewTicker(dsp.FrameTime)
	defer tick.Stop()
	buf := make([]byte, clip.MaxPayload)
	var videoSent time.Duration // duration of the video sent so far
	lastRequests := ^uint64(0)  // keyframe request count at the last frame; the initial value forces a keyframe
	for i, number := 0, uint32(0); ; i++ {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		at := i % tuneFrames
		microphone.Advance(dsp.FrameSize)
		if err := errors.Join(microphone.SetLevel(v.levels[at]), microphone.Write(v.packets[at], false)); err != nil {
			return err
		}
		for ; videoSent <= time.Duration(i)*dsp.FrameTime; videoSent += frameInterval {
			requests := video.Keyframes.Load()
			camera.Next(number, requests != lastRequests, 0)
			lastRequests = requests
			number++
			video.Advance(uint32(frameInterval * 90000 / time.Second))
			for last := false; !last; {
				var payload []byte
				payload, last = camera.Packet(buf, time.Now())
				if err := video.Write(payload, last); err != nil {
					return err
				}
			}
		}
	}
}
