package encoded

import (
	"encoding/json"
	"os/exec"
	"strconv"
	"testing"
	"time"
)

// Length returns the duration of a file as reported by ffprobe.
func Length(t testing.TB, path string) time.Duration {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "ffprobe", "-v", "error", "-show_format", "-of", "json", path).Output()
	if err != nil {
		t.Fatalf("ffprobe %s: %v", path, err)
	}
	var probe struct{ Format struct{ Duration string } }
	if err := json.Unmarshal(out, &probe); err != nil {
		t.Fatal(err)
	}
	s, err := strconv.ParseFloat(probe.Format.Duration, 64)
	if err != nil {
		t.Fatalf("ffprobe %s reports no duration: %s", path, out)
	}
	return time.Duration(s * float64(time.Second))
}

// Flashes returns the times at which a file's video turns white.
func Flashes(t testing.TB, path string) []time.Duration {
	t.Helper()
	const fps = 200
	out := decode(t, path, "-map", "0:v:0", "-vf", "fps=200:start_time=0,scale=1:1:flags=area,format=gray", "-f", "rawvideo", "-")
	return onsets(len(out), time.Second/fps, func(i int) bool { return out[i] > 128 })
}

// Tones returns the times at which the tones in a file start.
func Tones(t testing.TB, path string) []time.Duration {
	t.Helper()
	out := decode(t, path, "-map", "0:a:0", "-af", "aresample=8000:async=1000:first_pts=0", "-ac", "1", "-f", "s16le", "-")
	const window = 8 // in samples; equal to 1 ms
	return onsets(len(out)/2/window, time.Millisecond, func(i int) bool {
		loud := 0
		for s := i * window; s < (i+1)*window; s++ {
			v := int(int16(uint16(out[2*s]) | uint16(out[2*s+1])<<8))
			loud = max(loud, v, -v)
		}
		return loud > 3000
	})
}

func decode(t testing.TB, path string, args ...string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "ffmpeg", append([]string{"-v", "error", "-i", path}, args...)...)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", cmd, err)
	}
	return out
}

// onsets returns the times at which the predicate on becomes true after being false for at least 250 ms.
func onsets(n int, step time.Duration, on func(int) bool) (out []time.Duration) {
	const gap = 250 * time.Millisecond
	last := -gap
	for i := range n {
		at := time.Duration(i) * step
		if !on(i) {
			continue
		}
		if at-last >= gap {
			out = append(out, at)
		}
		last = at
	}
	return out
}
