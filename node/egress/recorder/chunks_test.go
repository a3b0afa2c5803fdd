package recorder

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/egress/file"
	"maille/node/egress/storage"
	"maille/relay"
	"maille/relay/track"
)

// stored returns the data of all samples in the first n chunks.
func stored(t *testing.T, store storage.Store, n int) (out []string) {
	for i := range n {
		r, err := store.Get(t.Context(), chunkName(0, i))
		if err != nil {
			t.Fatal(err)
		}
		chunk, err := file.ReadChunk(r)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range chunk.Samples {
			out = append(out, string(s.Data))
		}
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
