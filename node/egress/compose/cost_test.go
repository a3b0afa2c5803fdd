package compose

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/encoded"
	"maille/node/egress/file"
	"maille/node/egress/recorder"
	"maille/node/egress/storage"
	"maille/relay"
	"maille/relay/track"
)

var cost = flag.Bool("cost", false, "measure how much CPU time recordings take")

// cpuTime returns the CPU time used by this process or by its children.
func cpuTime(who int) time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(who, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// discardLive is a Live that discards its input.
type discardLive struct{}

func (discardLive) Video(context.Context, string, time.Duration, time.Duration) error { return nil }

func (discardLive) Audio(r io.Reader) { _, _ = io.Copy(io.Discard, r) }

// TestCost prints the CPU time per hour of recording. Run it with:
//
//	go test ./node/egress/compose -run Cost -cost -v
func TestCost(t *testing.T) {
	if !*cost {
		t.Skip("measurement only; enable it with -cost")
	}
	const clip, participants = time.Minute, 4
	audio, video := encoded.Make(t, "audio/opus", clip), encoded.MakeSize(t, "video/VP8", clip, "1280x720", "1500k")
	perHour := func(d time.Duration, of time.Duration) string {
		return fmt.Sprintf("%.0f s", (d * time.Duration(time.Hour/of)).Seconds())
	}
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		s, err := storage.OpenDisk(dir, "EG_1")
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		log := slog.New(slog.DiscardHandler)
		r := recorder.Start(recorder.Config{Store: s, Now: time.Now, Log: log, Loudest: true, OnStart: func(time.Time) {}, Failed: func(error) {}})
		var scene recorder.Scene
		var wg sync.WaitGroup
		before := cpuTime(syscall.RUSAGE_SELF)
		for i := range participants {
			who := fmt.Sprint("person ", i)
			for mime, media := range map[string][]encoded.Packet{"audio/opus": audio, "video/VP8": video} {
				kind, sid := relay.Video, fmt.Sprint("TR_", i, mime)
				if mime == "audio/opus" {
					kind = relay.Audio
				}
				track := track.New(relay.TrackID(sid), kind, mime)
				defer track.Close()
				scene.Sources = append(scene.Sources, recorder.Source{Sid: sid, Identity: who, Line: sid, Title: sid, Track: track, Spatial: 2})
				player := encoded.NewPlayer(t, track, 0)
				wg.Go(func() {
					start := time.Now()
					for _, p := range media {
						time.Sleep(time.Until(start.Add(p.At)))
						player.Push(p, relay.Now())
					}
				})
			}
			scene.Participants = append(scene.Participants, recorder.Participant{Identity: who, Name: who, Camera: fmt.Sprint("TR_", i, "video/VP8")})
		}
		r.Record(scene)
		wg.Wait()
		r.Stop(context.Background(), time.Now())
		t.Logf("recording takes %s of CPU time for an hour of one participant in 720p", perHour((cpuTime(syscall.RUSAGE_SELF)-before)/participants, clip))

		archive, err := recorder.OpenArchive(t.Context(), s, log)
		if err != nil {
			t.Fatal(err)
		}
		chunks := archive.Chunks(t.Context(), nil)
		one := func(yield func(*file.Chunk) bool) {
			for p := range chunks {
				p.Tracks = slices.DeleteFunc(p.Tracks, func(t file.Track) bool { return !strings.HasPrefix(t.Name, "TR_0") })
				p.Samples = slices.DeleteFunc(p.Samples, func(s file.Sample) bool {
					return !slices.ContainsFunc(p.Tracks, func(t file.Track) bool { return t.Number == s.Track })
				})
				if !yield(p) {
					return
				}
			}
		}
		for name, o := range map[string]Options{
			"one.mp4":   {Audio: &Audio{"aac", 128, 48000}, Video: &Video{Width: 1280, Height: 720, FPS: 30, Bitrate: 3000, Profile: "main", Single: true}},
			"sound.ogg": {Audio: &Audio{"libopus", 64, 48000}},
			"live":      {Live: discardLive{}, Audio: &Audio{"aac", 128, 48000}, Video: &Video{Width: 1280, Height: 720, FPS: 30, Bitrate: 3000, Profile: "main", Layout: "speaker"}},
			"room.mp4":  {Audio: &Audio{"aac", 128, 48000}, Video: &Video{Width: 1280, Height: 720, FPS: 30, Bitrate: 3000, Profile: "main", Layout: "speaker"}},
		} {
			if o.Dir, o.End = dir, func() time.Duration { return clip }; o.Live == nil {
				o.Name = name
			}
			self, children := cpuTime(syscall.RUSAGE_SELF), cpuTime(syscall.RUSAGE_CHILDREN)
			from, participants := chunks, participants
			if o.Video != nil && o.Video.Single {
				from, participants = one, 1
			}
			if _, err := Run(t.Context(), from, o); err != nil {
				t.Fatal(err)
			}
			t.Logf("%s of %d participants takes %s for an hour, and ffmpeg %s", name, participants,
				perHour(cpuTime(syscall.RUSAGE_SELF)-self, clip), perHour(cpuTime(syscall.RUSAGE_CHILDREN)-children, clip))
		}
	})
}
