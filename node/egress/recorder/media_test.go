package recorder

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"maille/bench/encoded"
	"maille/bench/fasttest"
	"maille/node/egress/file"
	"maille/node/egress/footage"
	"maille/node/egress/storage"
	"maille/relay"
	"maille/relay/track"
)

func TestMain(m *testing.M) {
	fasttest.UseMemory()
	goleak.VerifyTestMain(m)
}

// publisher plays real media into a relay track over a lossy link.
type publisher struct {
	track  *track.Track
	player *encoded.Player
	media  []encoded.Packet
	// delay is the latency of a packet. It is lower for audio than for video.
	delay time.Duration
	loss  float64

	mu   sync.Mutex // guards the fields below
	rand *rand.Rand
	sent map[uint16]encoded.Packet
}

func newPublisher(t *testing.T, sid, mime string, media []encoded.Packet) *publisher {
	kind := relay.Video
	if mime == "audio/opus" {
		kind = relay.Audio
	}
	p := &publisher{track: track.New(relay.TrackID(sid), kind, mime), media: media, rand: rand.New(rand.NewPCG(1, 2)), sent: make(map[uint16]encoded.Packet)}
	p.player = encoded.NewPlayer(t, p.track, 0)
	p.track.SetSource(p)
	return p
}

func (p *publisher) Demand(relay.LayerSet) {}
func (p *publisher) Keyframe(uint8)        {} // the test media has one every second

// Resend retransmits packets after one round trip, unless the retransmission is lost too.
func (p *publisher) Resend(_ uint8, seqs []uint16) {
	for _, seq := range seqs {
		p.mu.Lock()
		r, ok := p.sent[seq]
		lost := p.rand.Float64() < p.loss
		p.mu.Unlock()
		if ok && !lost {
			time.AfterFunc(2*p.delay, func() { p.player.Push(r, relay.Now()) })
		}
	}
}

// play sends the media between from and to in real time.
func (p *publisher) play(from, to time.Duration) {
	start := time.Now()
	reported := -time.Second
	for _, r := range p.media {
		if r.At < from || r.At >= to {
			continue
		}
		time.Sleep(time.Until(start.Add(r.At - from + p.delay)))
		p.mu.Lock()
		p.sent[r.SequenceNumber] = r
		lost := p.rand.Float64() < p.loss
		p.mu.Unlock()
		if !lost {
			p.player.Push(r, relay.Now())
		}
		if r.At-reported >= 2*time.Second {
			reported = r.At
			p.player.Report(0, r.Timestamp, start.Add(r.At-from), relay.Now())
		}
	}
}

func record(t *testing.T, dir string, wish file.Kind, length time.Duration, sources []Source, meeting func()) string {
	s, err := storage.OpenDisk(dir, "EG_1")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	log := slog.New(slog.DiscardHandler)
	r := Start(Config{
		Store: s, Now: time.Now, Log: log, OnStart: func(time.Time) {}, Failed: func(err error) { t.Error(err) },
	})
	r.Record(Scene{Sources: sources})
	meeting()
	r.Stop(context.Background(), time.Now())
	stored, err := footage.Open(t.Context(), s, 0, log)
	if err != nil {
		t.Fatal(err)
	}
	whole := footage.Options{OriginNs: stored.Writers[0].OriginNs, End: footage.NoLimit, Cut: footage.NoLimit}
	out, err := stored.Whole(whole).Join(t.Context(), wish, dir)
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	placed, err := s.Finish(t.Context(), "a/b."+string(out.Kind), out, out.Size)
	if err != nil {
		t.Fatal(err)
	}
	if off := out.End - length; off > 100*time.Millisecond || off < -100*time.Millisecond {
		t.Errorf("the recording has %v, want %v", out.End, length)
	}
	if info, err := os.Stat(placed.Location); err != nil || info.Size() != out.Size {
		t.Errorf("the file has %v bytes, not %d: %v", info.Size(), out.Size, err)
	}
	return placed.Location
}

const length = 8 * time.Second

// A camera and a microphone are recorded completely and in sync with every codec, even under packet loss.
func TestRecordRealMedia(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	encoded.Need(t)
	audio := encoded.Make(t, "audio/opus", length)
	for _, tc := range fasttest.Sample(2, []struct {
		mime string
		wish file.Kind
		loss float64
		want string
	}{
		{mime: "video/H264", want: "b.mp4"},
		{mime: "video/VP8", want: "b.webm", loss: 0.02},
		{mime: "video/VP8", want: "b.webm"},
		{mime: "video/VP9", want: "b.webm"},
		{mime: "video/AV1", want: "b.webm"},
		{mime: "video/AV1", want: "b.mp4", wish: file.MP4},
		{mime: "video/H264", want: "b.mp4", loss: 0.02},
		{mime: "video/H265", want: "b.mp4"},
		{want: "b.ogg"},
		{want: "b.ogg", loss: 0.02},
		{want: "b.mp4", wish: file.MP4},
	}) {
		name := tc.mime + " " + tc.want
		if tc.loss > 0 {
			name += " lossy"
		}
		t.Run(name, func(t *testing.T) {
			var video []encoded.Packet
			if tc.mime != "" {
				video = encoded.Make(t, tc.mime, length)
			}
			dir, path := t.TempDir(), ""
			synctest.Test(t, func(t *testing.T) {
				voice := newPublisher(t, "TR_a", "audio/opus", audio)
				voice.delay, voice.loss = 30*time.Millisecond, tc.loss
				sources := []Source{{Sid: "TR_a", Identity: "ann", Line: "sound", Track: voice.track}}
				camera := newPublisher(t, "TR_v", tc.mime, video)
				camera.delay, camera.loss = 90*time.Millisecond, tc.loss
				if tc.mime != "" {
					sources = append(sources, Source{Sid: "TR_v", Identity: "ann", Line: "picture", Track: camera.track})
				}
				path = record(t, dir, tc.wish, length, sources, func() {
					var wg sync.WaitGroup
					wg.Go(func() { voice.play(0, length) })
					wg.Go(func() { camera.play(0, length) })
					wg.Wait()
				})
				voice.track.Close()
				camera.track.Close()
			})
			if got := filepath.Base(path); got != tc.want {
				t.Errorf("file %s, want %s", got, tc.want)
			}
			if off := encoded.Length(t, path) - length; off > 100*time.Millisecond || off < -100*time.Millisecond {
				t.Errorf("the file is off by %v", off)
			}
			check(t, path, tc.mime != "", int(length/time.Second))
		})
	}
}

// check finds the tones and flashes in a file and verifies that they are in sync.
func check(t *testing.T, path string, video bool, count int) {
	t.Helper()
	tones := encoded.Tones(t, path)
	if len(tones) < count-1 {
		t.Errorf("%d tones, want %d: %v", len(tones), count, tones)
	}
	if !video {
		return
	}
	flashes := encoded.Flashes(t, path)
	if len(flashes) < count-1 {
		t.Errorf("%d flashes, want %d: %v", len(flashes), count, flashes)
	}
	worst := time.Duration(0)
	for _, f := range flashes {
		nearest := time.Hour
		for _, s := range tones {
			if d := f - s; d.Abs() < nearest.Abs() {
				nearest = d
			}
		}
		if nearest.Abs() > worst.Abs() {
			worst = nearest
		}
	}
	t.Logf("%d tones, %d flashes, at most %v apart", len(tones), len(flashes), worst)
	if worst.Abs() > 40*time.Millisecond {
		t.Errorf("audio and video are %v apart: %v %v", worst, tones, flashes)
	}
}
