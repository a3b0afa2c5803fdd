package integration

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/bench/encoded"
	"maille/bench/fasttest"
	"maille/bench/sim"
	"maille/proto/livekit"
)

// publish publishes a track and returns a function that plays pre-encoded media on it.
func publish(p *Client, mime string, media []encoded.Packet) (play func()) {
	t := p.c.t
	t.Helper()
	track, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: mime}, mime, "camera")
	check(t, err)
	req := &livekit.AddTrackRequest{Cid: track.ID(), Type: livekit.TrackType_AUDIO, Source: livekit.TrackSource_MICROPHONE}
	if track.Kind() == webrtc.RTPCodecTypeVideo {
		req.Type, req.Source = livekit.TrackType_VIDEO, livekit.TrackSource_CAMERA
		req.SimulcastCodecs = []*livekit.SimulcastCodec{{Codec: mime, Cid: req.Cid}}
	}
	p.PublishTrack(track, req)
	for _, s := range p.Publisher().GetSenders() {
		if s.Track() == track {
			go func() { // read RTCP so that NACKs are answered; exits when the client closes
				for err := error(nil); err == nil; _, _, err = s.ReadRTCP() {
				}
			}()
		}
	}
	return func() {
		startedAt := time.Now()
		for _, p := range media {
			time.Sleep(time.Until(startedAt.Add(p.At)))
			if err := track.WriteRTP(p.Packet.Clone()); err != nil {
				t.Error(err)
				return
			}
		}
	}
}

// play plays several tracks concurrently. wait blocks until all have finished.
func play(tracks ...func()) (wait func()) {
	var wg sync.WaitGroup
	for _, track := range tracks {
		wg.Go(track)
	}
	return wg.Wait
}

// copyRecording copies a recording to path, because the original is deleted with its node's data directory.
func copyRecording(t testing.TB, f *livekit.FileInfo, path string) {
	t.Helper()
	b, err := os.ReadFile(f.Location)
	check(t, err)
	check(t, os.WriteFile(path, b, 0o600))
}

// maxAVOffset returns the largest offset between audio and video in a recording.
func maxAVOffset(t *testing.T, path string, minCount int) (worst time.Duration) {
	t.Helper()
	tones, flashes := encoded.Tones(t, path), encoded.Flashes(t, path)
	if len(tones) < minCount || len(flashes) < minCount {
		t.Errorf("%s has %d tones and %d flashes, want %d", filepath.Base(path), len(tones), len(flashes), minCount)
	}
	var all []time.Duration
	for i, f := range flashes {
		nearest := time.Hour
		for _, s := range tones {
			if (f - s).Abs() < nearest.Abs() {
				nearest = f - s
			}
		}
		if lastBeforeGap := i+1 < len(flashes) && flashes[i+1]-f > 2*time.Second; lastBeforeGap && nearest > 900*time.Millisecond {
			continue // a crash has cut the recording between the flash and its tone
		}
		all, worst = append(all, nearest), max(worst, nearest.Abs())
	}
	t.Logf("video lags audio by %v\n%v\n%v", all, tones, flashes)
	return worst
}

// Ann's camera and microphone reach Paris with 2% packet loss and are recorded in Lyon, after another 2% loss between
// the nodes. There are two recordings: one of ann and an audio-only one of the room.
func TestRecordingOfRealMediaWithLoss(t *testing.T) {
	fasttest.OnlyIfFull(t)
	encoded.Need(t)
	const length = 20 * time.Second
	video, audio := encoded.Make(t, webrtc.MimeTypeVP8, length), encoded.Make(t, webrtc.MimeTypeOpus, length)
	dir := t.TempDir()
	var took [2]time.Duration
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 93, 20*time.Millisecond, "paris", "lyon")
		c.Net.Path("village", "paris", sim.Path{Delay: 15 * time.Millisecond, Loss: 0.02})
		c.Net.Path("paris", "lyon", sim.Path{Delay: 20 * time.Millisecond, Loss: 0.02})
		ann := c.JoinFrom("village", "paris", "standup", "ann")
		c.Join("lyon", "standup", "bob")
		plays := []func(){publish(ann, webrtc.MimeTypeOpus, audio), publish(ann, webrtc.MimeTypeVP8, video)}
		api, room := c.recorder("lyon"), new(livekit.EgressInfo)
		one := api.record(&livekit.EncodedFileOutput{Filepath: "one"})
		api.do("Egress/StartRoomCompositeEgress", &livekit.RoomCompositeEgressRequest{
			RoomName: "standup", AudioOnly: true, FileOutputs: []*livekit.EncodedFileOutput{{Filepath: "one"}},
		}, room)
		play(plays...)()
		for i, f := range api.finish(1, one, room.EgressId) {
			copyRecording(t, f, filepath.Join(dir, []string{"ann", "room"}[i]))
			took[i] = recordedDuration(f)
		}
	})
	for i, name := range []string{"ann", "room"} {
		path := filepath.Join(dir, name)
		if off := encoded.Length(t, path) - took[i]; off.Abs() > 100*time.Millisecond || (took[i]-length).Abs() > 200*time.Millisecond {
			t.Errorf("%s: the file is off by %v of %v", name, off, took[i])
		}
	}
	worst := maxAVOffset(t, filepath.Join(dir, "ann"), int(length.Seconds())-1)
	t.Logf("audio and video are at most %v apart", worst)
	if worst > 40*time.Millisecond {
		t.Errorf("audio and video are %v apart", worst)
	}
	if n := len(encoded.Tones(t, filepath.Join(dir, "room"))); n < int(length.Seconds())-1 {
		t.Errorf("the recording of the room has %d tones", n)
	}
}

// Ann publishes VP9, bob publishes H.264 and cleo has no camera. The recording shows them side by side with their
// names, and the file is ready soon after the recording is stopped.
func TestRoomCompositeRecordingWithVideo(t *testing.T) {
	fasttest.OnlyIfFull(t)
	encoded.Need(t)
	const length = 15 * time.Second
	audio := encoded.Make(t, webrtc.MimeTypeOpus, length)
	videos := map[string][]encoded.Packet{"ann": encoded.Make(t, webrtc.MimeTypeVP9, length), "bob": encoded.Make(t, webrtc.MimeTypeH264, length)}
	path, took := filepath.Join(t.TempDir(), "room.mp4"), time.Duration(0)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 95, 20*time.Millisecond, "paris", "lyon")
		var plays []func()
		for _, p := range [][2]string{{"ann", "paris"}, {"bob", "lyon"}, {"cleo", "lyon"}} {
			name, entry := p[0], p[1]
			who := c.Join(entry, "standup", name)
			if media := videos[name]; media != nil {
				plays = append(plays, publish(who, map[string]string{"ann": webrtc.MimeTypeVP9, "bob": webrtc.MimeTypeH264}[name], media))
			}
			if name == "ann" {
				plays = append(plays, publish(who, webrtc.MimeTypeOpus, audio))
			}
		}
		api, started := c.recorder("lyon"), new(livekit.EgressInfo)
		api.do("Egress/StartRoomCompositeEgress", &livekit.RoomCompositeEgressRequest{
			RoomName: "standup", Layout: "grid", FileOutputs: []*livekit.EncodedFileOutput{{Filepath: "room.mp4"}},
		}, started)
		time.Sleep(time.Second) // let the recorder subscribe; earlier media is not recorded
		wait := play(plays...)
		time.Sleep(5 * time.Second)
		api.do("Egress/UpdateLayout", &livekit.UpdateLayoutRequest{EgressId: started.EgressId, Layout: "speaker-light"}, started)
		wait()
		f := api.finish(1, started.EgressId)[0]
		copyRecording(t, f, path)
		took = recordedDuration(f)
	})
	if off := encoded.Length(t, path) - took; off.Abs() > 100*time.Millisecond {
		t.Errorf("the file is off by %v of %v", off, took)
	}
	if worst := maxAVOffset(t, path, int(length.Seconds())-1); worst > 40*time.Millisecond {
		t.Errorf("audio and video are %v apart", worst)
	}
	if keep := os.Getenv("KEEP"); keep != "" {
		b, _ := os.ReadFile(path)
		_ = os.WriteFile(keep, b, 0o600)
	}
}

// Ann loses her connection mid-stream and rejoins with new tracks after 4 s. Later, the node in Lyon that records her
// fails. The result is a single file with audio and video in sync.
func TestRecordingThroughReconnectAndFailure(t *testing.T) {
	fasttest.OnlyIfFull(t)
	encoded.Need(t)
	const length, away = 10 * time.Second, 4 * time.Second
	video, audio := encoded.Make(t, webrtc.MimeTypeVP8, length), encoded.Make(t, webrtc.MimeTypeOpus, length)
	path, took := filepath.Join(t.TempDir(), "ann.webm"), time.Duration(0)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 100, 20*time.Millisecond, "paris", "lyon", "brest")
		b := c.bucket()
		c.Join("lyon", "standup", "bob")
		id := c.recorder("lyon").record(b.output("ann"))
		for i := range 3 {
			ann := c.Join("paris", "standup", "ann")
			wait := play(publish(ann, webrtc.MimeTypeOpus, audio), publish(ann, webrtc.MimeTypeVP8, video))
			if i == 2 {
				time.Sleep(length / 2)
				c.Kill("lyon")
			}
			wait()
			if i < 2 {
				check(t, ann.Drop())
				time.Sleep(away)
			}
		}
		f := c.recorder("brest").finish(1, id)[0]
		b.save(f.Filename, path)
		took = recordedDuration(f)
	})
	if off := encoded.Length(t, path) - took; off.Abs() > 100*time.Millisecond || took < 3*length+2*away {
		t.Errorf("the file is off by %v of %v", off, took)
	}
	if worst := maxAVOffset(t, path, 3*int(length.Seconds())-5); worst > 40*time.Millisecond {
		t.Errorf("audio and video are %v apart", worst)
	}
}
