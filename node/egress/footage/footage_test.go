package footage

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/node/egress/file"
	"maille/node/egress/timeline"
	"maille/relay/codec"
)

const (
	origin   = 1e18
	interval = 100 * time.Millisecond // between the samples of a track
	// The unit of all other times is that interval.
	chunkLength, keyframeInterval = 50, 30
)

// chunks is a Source. A nil entry is listed, but cannot be read.
type chunks map[string][]byte

func (c chunks) List(context.Context) ([]string, error) { return slices.Sorted(maps.Keys(c)), nil }

func (c chunks) Get(_ context.Context, name string) (io.ReadCloser, error) {
	if c[name] == nil {
		return nil, fs.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(c[name])), nil
}

// record adds a writer that has an audio and a video sample for each time in a range. It dates them late by latency.
func (c chunks) record(t rapid.TB, writer string, from, to int, latency time.Duration, originNs int64) {
	tracks := []file.Track{
		{Number: 1, UID: 1, Codec: codec.Opus}, {Number: 2, UID: 3, Codec: codec.VP8, Width: 2, Height: 2},
	}
	for start := from; start < to; start += chunkLength {
		end := min(start+chunkLength, to)
		chunk := file.Chunk{Tracks: tracks, End: time.Duration(end-1)*interval + latency}
		chunk.OriginNs, chunk.Start = originNs, time.Duration(start)*interval
		for n := start; n < end; n++ {
			at, key := time.Duration(n)*interval+latency, n == from || n%keyframeInterval == 0
			chunk.Samples = append(chunk.Samples,
				file.Sample{Track: 1, Time: at, Key: true, Data: fmt.Append(nil, "audio ", n)},
				file.Sample{Track: 2, Time: at, Key: key, Data: fmt.Append(nil, "video ", n)})
		}
		var b bytes.Buffer
		if err := chunk.Write(&b); err != nil {
			t.Fatal(err)
		}
		c[file.ChunkName(writer, (start-from)/chunkLength)] = b.Bytes()
	}
}

func open(t rapid.TB, c chunks) *Archive {
	a, err := Open(context.Background(), c, origin, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// Whatever the writers' overlap, the whole holds every sample, and none twice.
func TestNothingIsLeftOut(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c, want := make(chunks), make(map[string]bool)
		o := Options{OriginNs: origin, Composite: rapid.Bool().Draw(t, "composite"), End: NoLimit, Cut: NoLimit}
		for i := range rapid.IntRange(1, 3).Draw(t, "writers") {
			from := keyframeInterval * rapid.IntRange(0, 10).Draw(t, "from")
			to := from + keyframeInterval*rapid.IntRange(1, 10).Draw(t, "length")
			latency := time.Duration(rapid.IntRange(0, 2).Draw(t, "latency")) * 20 * time.Millisecond
			// One more sample can coincide with the next writer's keyframe. On its own, it is within switchMargin.
			c.record(t, fmt.Sprint(i), from, to+rapid.IntRange(0, 1).Draw(t, "overlap"), latency, origin)
			for n := from; n < to; n++ {
				want[fmt.Sprint("audio ", n)], want[fmt.Sprint("video ", n)] = true, true
			}
		}
		a := open(t, c)
		whole := a.Whole(o)
		for _, w := range a.Writers {
			if left, err := a.Remainder(t.Context(), w, whole.Held()[w.ID], o); err != nil || left != nil {
				t.Fatalf("a remainder of %s: %v", w.ID, err)
			}
		}
		seen, last := make(map[string]bool), time.Duration(0)
		for s := range whole.Samples(t.Context()) {
			if seen[string(s.Data)] || s.Time < last-time.Millisecond {
				t.Fatalf("%s at %v, after %v", s.Data, s.Time, last)
			}
			seen[string(s.Data)], last = true, s.Time
			delete(want, string(s.Data))
		}
		if len(want) > 0 {
			t.Fatalf("missing: %v", slices.Sorted(maps.Keys(want)))
		}
	})
}

func TestRemainderStartsAtAKeyframe(t *testing.T) {
	c := make(chunks)
	c.record(t, "a", 0, 200, 0, origin)
	a := open(t, c)
	left, err := a.Remainder(t.Context(), a.Writers[0], 110*interval, Options{Cut: 150 * interval})
	if err != nil {
		t.Fatal(err)
	}
	samples := slices.Collect(left.Samples(t.Context()))
	first, last := string(samples[1].Data), string(samples[len(samples)-1].Data)
	if left.Start() != 90*interval || first != "video 90" || last != "video 150" || left.Duration() != 60*interval {
		t.Errorf("from %v for %v: %s to %s", left.Start(), left.Duration(), first, last)
	}
}

func TestGaps(t *testing.T) {
	for name, originNs := range map[string]int64{"this release": origin, "v1.3.0 first": 0} {
		c := make(chunks)
		c.record(t, "0", 0, 101, 0, originNs)
		c.record(t, "1", 150, 301, 0, origin)
		c[file.ChunkName("1", 1)] = []byte{}  // as after a power failure
		c.record(t, "2", 0, 300, 0, origin+1) // another file
		whole := open(t, c).Whole(Options{OriginNs: origin, End: NoLimit, Cut: NoLimit})
		for range whole.Samples(t.Context()) {
		}
		want := timeline.Spans{{From: 100 * interval, To: 150 * interval}, {From: 199 * interval, To: 250 * interval}}
		if got := whole.Gaps(whole.Duration()); !slices.Equal(got, want) || whole.Err() != nil {
			t.Errorf("%s: %v, %v", name, got, whole.Err())
		}
	}
}

func TestVanishedChunkIsAnError(t *testing.T) {
	c := make(chunks)
	c.record(t, "0", 0, 150, 0, origin)
	c[file.ChunkName("0", 1)] = nil
	whole := open(t, c).Whole(Options{OriginNs: origin, End: NoLimit, Cut: NoLimit})
	if joined, err := whole.Join(t.Context(), file.Any, t.TempDir()); err == nil {
		t.Errorf("joined %d bytes", joined.Size)
	}
}

// Media that has waited in a socket is stored after the empty chunks of that wait, but dated within them.
func TestMediaThatArrivesAfterEmptyChunksIsNotHeld(t *testing.T) {
	c, o := make(chunks), Options{OriginNs: origin, End: NoLimit, Cut: NoLimit}
	add := func(index int, samples ...file.Sample) {
		chunk := file.Chunk{Tracks: []file.Track{{Number: 1, UID: 1, Codec: codec.Opus}}, Samples: samples}
		chunk.OriginNs, chunk.Start = origin, time.Duration(index)*chunkLength*interval
		chunk.End = chunk.Start + chunkLength*interval
		var b bytes.Buffer
		if err := chunk.Write(&b); err != nil {
			t.Fatal(err)
		}
		c[file.ChunkName("a", index)] = b.Bytes()
	}
	add(0, file.Sample{Track: 1, Time: 40 * interval, Key: true, Data: []byte("on time")})
	add(1)
	add(2)
	held := open(t, c).Whole(o).Held()["a"]
	add(3, file.Sample{Track: 1, Time: 60 * interval, Key: true, Data: []byte("late")})
	a := open(t, c)
	left, err := a.Remainder(t.Context(), a.Writers[0], held, o)
	if err != nil || left == nil || left.Start() != 60*interval {
		t.Fatalf("the remainder after %v is %v, %v", held, left, err)
	}
	if again, err := a.Remainder(t.Context(), a.Writers[0], left.Held()["a"], o); err != nil || again != nil {
		t.Errorf("a second remainder: %v, %v", again, err)
	}
}
