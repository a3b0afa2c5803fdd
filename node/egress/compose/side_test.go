package compose

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"maille/bench/encoded"
	"maille/node/egress/file"
	"maille/relay/codec"
)

// The agent is on the left channel starting at 1 s, a participant on the right starting at 4 s, and music on both
// starting at 7 s.
func TestChannelSeparation(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	encoded.Need(t)
	tone := encoded.Make(t, "audio/opus", time.Second)
	p := &file.Chunk{End: 9 * time.Second}
	for i, name := range []string{Title("TR_a", Left), Title("TR_b", Right), Title("TR_c", Both)} {
		p.Tracks = append(p.Tracks, file.Track{Number: i + 1, Codec: codec.Opus, Name: name})
		for _, s := range tone {
			p.Samples = append(p.Samples, file.Sample{Track: i + 1, Time: time.Duration(1+3*i)*time.Second + s.At, Data: s.Payload})
		}
	}
	dir := t.TempDir()
	_, err := Run(t.Context(), func(yield func(*file.Chunk) bool) { yield(p) }, Options{
		Dir: dir, Name: "a.ogg", End: func() time.Duration { return p.End }, Audio: &Audio{Codec: "libopus", Bitrate: 64, Rate: 48000},
	})
	if err != nil {
		t.Fatal(err)
	}
	for side, want := range [][]time.Duration{{time.Second, 7 * time.Second}, {4 * time.Second, 7 * time.Second}} {
		path := filepath.Join(dir, fmt.Sprint(side, ".wav"))
		if out, err := exec.CommandContext(t.Context(), "ffmpeg", "-v", "error", "-i", filepath.Join(dir, "a.ogg"), "-af", fmt.Sprintf("pan=mono|c0=c%d", side), path).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		got := encoded.Tones(t, path)
		for i := range got {
			got[i] = got[i].Round(100 * time.Millisecond)
		}
		if !slices.Equal(got, want) {
			t.Errorf("side %d has tones at %v, want %v", side, got, want)
		}
	}
}
