package compose

import (
	"context"
	"flag"
	"fmt"
	"image"
	"io"
	"log/slog"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/encoded"
	"maille/node/egress/file"
	"maille/node/egress/footage"
	"maille/node/egress/recorder"
	"maille/node/egress/storage"
	"maille/relay"
	"maille/relay/track"
)

var cost = flag.Bool("cost", false, "measure how much CPU time recordings take")

// cpuTime returns the CPU time used by this process and its children.
func cpuTime() (total time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var u syscall.Rusage
		_ = syscall.Getrusage(who, &u)
		total += time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	return total
}

// discardLive is a Live that discards its input.
type discardLive struct{}

func (discardLive) Video(context.Context, string, time.Duration, time.Duration) error { return nil }

func (discardLive) Audio(r io.Reader) { _, _ = io.Copy(io.Discard, r) }

// layer is one encoding of a camera.
type layer struct {
	size    image.Point
	packets []encoded.Packet
}

// turnLength is how long each participant of a meeting speaks.
const turnLength = 5 * time.Second

// recordMeeting records participants who take turns to speak, and returns the chunks. It must run in virtual time. The
// tracks of participant N are named TR_N_audio and TR_N_video.
func recordMeeting(t *testing.T, stage recorder.Stage, participants int, audio []encoded.Packet, camera []layer) (chunks []*file.Chunk) {
	s, err := storage.OpenDisk(t.TempDir(), "EG_1")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	log := slog.New(slog.DiscardHandler)
	r := recorder.Start(recorder.Config{Store: s, Now: time.Now, Log: log, Loudest: true, Stage: stage, OnStart: func(time.Time) {}, Failed: func(error) {}})
	var scene recorder.Scene
	var wg sync.WaitGroup
	start := time.Now().Add(time.Millisecond) // after the recorder has subscribed
	for i := range participants {
		who := fmt.Sprint("person ", i)
		publish := func(name string, kind relay.Kind, mime string, layers ...layer) string {
			sid := fmt.Sprintf("TR_%d_%s", i, name)
			source := recorder.Source{Sid: sid, Identity: who, Line: sid, Title: sid, Track: track.New(relay.TrackID(sid), kind, mime), Spatial: 2}
			t.Cleanup(source.Track.Close)
			for encoding, l := range layers {
				source.Layers = append(source.Layers, l.size)
				player := encoded.NewPlayer(t, source.Track, uint8(encoding))
				wg.Go(func() {
					for _, p := range l.packets {
						time.Sleep(time.Until(start.Add(p.At)))
						if player.Level = 0; kind == relay.Audio && int(p.At/turnLength)%participants == i {
							player.Level = 20
						}
						player.Push(p, relay.Now())
					}
				})
			}
			scene.Sources = append(scene.Sources, source)
			return sid
		}
		publish("audio", relay.Audio, "audio/opus", layer{packets: audio})
		scene.Participants = append(scene.Participants, file.Participant{Identity: who, Name: who, Camera: publish("video", relay.Video, "video/VP8", camera...)})
	}
	r.Record(scene)
	wg.Wait()
	r.Stop(context.Background(), time.Now())
	none := footage.Empty(s, log).Whole(footage.Options{Composite: true})
	return slices.Collect(none.Follow(t.Context(), r.Stored(t.Context()), false))
}

// TestCost prints the CPU time per hour of recording, for this process and ffmpeg together. Run it with:
//
//	go test ./node/egress/compose -run Cost -cost -v
func TestCost(t *testing.T) {
	if !*cost {
		t.Skip("measurement only; enable it with -cost")
	}
	const length = 40 * time.Second
	audio := encoded.Make(t, "audio/opus", length)
	var simulcast []layer // the defaults of LiveKit's SDKs
	for i, bitrate := range []string{"160k", "450k", "1500k"} {
		size := image.Pt(320<<i, 180<<i)
		simulcast = append(simulcast, layer{size, encoded.MakeSize(t, "video/VP8", length, fmt.Sprintf("%dx%d", size.X, size.Y), bitrate)})
	}
	aac := &Audio{Codec: "aac", Bitrate: 128, LiveBitrate: 128, Rate: 48000}
	video := func(layout string, keyframeInterval int) *Video {
		return &Video{Width: 1280, Height: 720, FPS: 30, Bitrate: 3000, Profile: "main", Layout: layout, Single: layout == "", KeyframeInterval: keyframeInterval}
	}
	for _, tc := range []struct {
		name         string
		participants int
		camera       []layer
		Options
	}{
		{"one", 1, simulcast, Options{Name: "a.mp4", Audio: aac, Video: video("", 0)}},
		{"audio", 4, nil, Options{Name: "a.ogg", Audio: &Audio{Codec: "libopus", Bitrate: 64, Rate: 48000}}},
		{"speaker", 4, simulcast, Options{Name: "a.mp4", Audio: aac, Video: video("speaker", 0)}},
		{"grid", 4, simulcast, Options{Name: "a.mp4", Audio: aac, Video: video("grid", 0)}},
		{"no-simulcast", 4, simulcast[2:], Options{Name: "a.mp4", Audio: aac, Video: video("speaker", 0)}},
		{"live", 4, simulcast, Options{Live: discardLive{}, Audio: aac, Video: video("speaker", 60)}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var stage recorder.Stage
			if tc.Video != nil && !tc.Video.Single {
				stage = NewStage(*tc.Video)
			}
			var chunks []*file.Chunk
			minutesPerHour := func(f func()) float64 {
				before := cpuTime()
				f()
				return (cpuTime() - before).Seconds() / length.Seconds() * 60
			}
			recording := minutesPerHour(func() {
				synctest.Test(t, func(t *testing.T) { chunks = recordMeeting(t, stage, tc.participants, audio, tc.camera) })
			})
			tc.Dir, tc.End = t.TempDir(), func() time.Duration { return length }
			composing := minutesPerHour(func() {
				if _, err := Run(t.Context(), slices.Values(chunks), tc.Options); err != nil {
					t.Fatal(err)
				}
			})
			t.Logf("CPU minutes per hour: %.1f to publish and record, %.1f to compose", recording, composing)
		})
	}
}
