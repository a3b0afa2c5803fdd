package recorder

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/egress/file"
	"maille/node/egress/storage"
	"maille/relay"
	"maille/relay/codec"
	"maille/relay/track"
)

// stored returns the data of all samples in the first n chunks.
func stored(t *testing.T, store storage.Store, n int) (out []string) {
	for _, s := range storedSamples(t, store, n) {
		out = append(out, string(s.Data))
	}
	return out
}

func storedSamples(t *testing.T, store storage.Store, n int) (out []file.Sample) {
	for i := range n {
		r, err := store.Get(t.Context(), file.ChunkName("", i))
		if err != nil {
			t.Fatal(err)
		}
		chunk, err := file.ReadChunk(r)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, chunk.Samples...)
	}
	return out
}

// A clock correction can date a frame slightly after its arrival, and so after the end of its chunk. The frame may be
// the only one of a slide.
func TestSampleAfterTheCutGoesToTheNextChunk(t *testing.T) {
	cfg := Config{Store: new(storage.Memory), Log: slog.New(slog.DiscardHandler)}
	r := &Recorder{cfg: cfg, writer: newChunkWriter(cfg), latest: make(map[int]time.Duration), tracks: []file.Track{{Number: 1, Codec: file.Notes}}}
	for i, data := range []string{"a", "b", "after the end"} {
		r.pending = append(r.pending, pending{track: 1, at: int64(i)*5e9 + 50e6, data: []byte(data)})
	}
	r.cut(5e9, true)
	r.cut(10e9, true)
	r.writer.close(t.Context())
	if got := strings.Join(stored(t, cfg.Store, 2), " "); got != "a b" {
		t.Errorf("stored %q", got)
	}
}

func TestVideoTimestampsIncreaseAfterClockCorrection(t *testing.T) {
	for name, c := range map[string]struct {
		chunks [][]float64 // capture times in ms; each chunk lasts 1 s
		want   []int64
	}{
		"before the start":       {[][]float64{{-70, -35, 0, 35}}, []int64{0, 1, 2, 35}},
		"between chunks":         {[][]float64{{950, 990}, {900, 960, 1020}}, []int64{950, 990, 991, 992, 1020}},
		"within one millisecond": {[][]float64{{10.1, 10.9, 50}}, []int64{10, 11, 50}},
		"at the end of a chunk":  {[][]float64{{1000, 980}, {1020}}, []int64{1000, 1001, 1020}},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := Config{Store: new(storage.Memory), Log: slog.New(slog.DiscardHandler)}
			r := &Recorder{cfg: cfg, writer: newChunkWriter(cfg), latest: make(map[int]time.Duration), tracks: []file.Track{{Number: 1, Codec: codec.VP8}}}
			for i, times := range c.chunks {
				for _, ms := range times {
					r.pending = append(r.pending, pending{track: 1, at: int64(ms * 1e6), data: []byte("frame")})
				}
				r.cut(int64(i+1)*1e9, true)
			}
			r.writer.close(t.Context())
			var got []int64
			for _, s := range storedSamples(t, cfg.Store, len(c.chunks)) {
				got = append(got, s.Time.Milliseconds())
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("frames at %v ms, want %v", got, c.want)
			}
		})
	}
}

func TestLevelOnlySourceNamesTheSpeakerAndStoresNoAudio(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, source := new(storage.Memory), track.New("TR_ann", relay.Audio, "audio/opus")
		defer source.Close()
		r := Start(Config{Store: store, Origin: time.Now(), Loudest: true, Now: time.Now, Log: slog.New(slog.DiscardHandler)})
		r.Record(Scene{Sources: []Source{{Sid: "TR_ann", Identity: "ann", Track: source, LevelOnly: true}}})
		for seq := range uint16(150) {
			time.Sleep(20 * time.Millisecond)
			p := relay.NewPacket()
			p.Seq, p.Timestamp, p.SSRC, p.Arrived, p.FrameStart, p.HasLevel, p.Level = seq, uint32(seq)*960, 1, relay.Now(), true, true, 20
			p.Payload = append(p.Buffer()[:0], 0xf8, 0xff, 0xfe)
			source.Push(p)
		}
		r.Stop(t.Context(), time.Now())
		if got := stored(t, store, 1); len(got) != 1 || got[0] != `{"speaker":"ann"}` {
			t.Errorf("stored %d samples: %.1q", len(got), got)
		}
	})
}
