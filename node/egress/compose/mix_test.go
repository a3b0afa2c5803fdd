package compose

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"go.uber.org/goleak"

	"maille/bench/encoded"
	"maille/bench/fasttest"
	"maille/node/egress/file"
	"maille/relay/codec"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

// Three participants speak during a 20 s recording, two of them at the same time.
func TestMix(t *testing.T) {
	fasttest.OnlyIfFull(t)
	if testing.Short() {
		t.Skip("slow")
	}
	encoded.Need(t)
	tones := encoded.Make(t, "audio/opus", 5*time.Second)
	var samples []file.Sample
	for track, from := range map[int]time.Duration{1: 1 * time.Second, 2: 3*time.Second + 500*time.Millisecond, 3: 12 * time.Second} {
		for _, p := range tones {
			samples = append(samples, file.Sample{Track: track, Time: from + p.At, Data: p.Payload})
		}
	}
	slices.SortFunc(samples, func(a, b file.Sample) int { return int(a.Time - b.Time) })
	recording := &file.Chunk{Samples: samples, End: 20 * time.Second}
	for number := range 3 {
		recording.Tracks = append(recording.Tracks, file.Track{Number: number + 1, Codec: codec.Opus})
	}
	chunks := func(yield func(*file.Chunk) bool) { yield(recording) }
	for _, tc := range []struct {
		name string
		as   Audio
	}{
		{"a.ogg", Audio{Codec: "libopus", Bitrate: 64, Rate: 48000}},
		{"a.mp4", Audio{Codec: "libopus", Bitrate: 64, Rate: 48000}},
		{"a.mp4", Audio{Codec: "aac", Bitrate: 128, Rate: 48000}},
		{"a.mp3", Audio{Codec: "libmp3lame", Bitrate: 128, Rate: 48000}},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, tc.name)
		end, err := Run(t.Context(), chunks, Options{Dir: dir, Name: tc.name, Audio: &tc.as, End: func() time.Duration { return time.Hour }})
		if err != nil {
			t.Errorf("%s with %s: %v", tc.name, tc.as.Codec, err)
			continue
		}
		if off := encoded.Length(t, path) - end; off.Abs() > 100*time.Millisecond {
			t.Errorf("%s with %s: off by %v", tc.name, tc.as.Codec, off)
		}
		got := encoded.Tones(t, path)
		var want []time.Duration
		for _, s := range []float64{1, 2, 3, 3.5, 4, 4.5, 5, 5.5, 6.5, 7.5, 12, 13, 14, 15, 16} {
			want = append(want, time.Duration(s*float64(time.Second)))
		}
		for i, at := range want {
			if i >= len(got) || (got[i]-at).Abs() > 30*time.Millisecond {
				t.Errorf("%s with %s: tones at %v, want %v", tc.name, tc.as.Codec, got, want)
				break
			}
		}
	}
}
