package ffmpeg

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// Require names what is missing, asks a binary only once, and notices when it is replaced.
func TestRequire(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	install := func(encoder string, at time.Time) {
		script := `#!/bin/sh
echo run >> ` + dir + `/runs
case $2 in
-encoders) echo ' V....D ` + encoder + `   H.264 (codec h264)';;
-demuxers) echo ' D  matroska,webm   Matroska / WebM';;
-filters) echo ' TSC overlay   VV->V   Overlay a video';;
esac`
		path := filepath.Join(dir, "ffmpeg")
		if err := os.WriteFile(path, []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, at, at); err != nil {
			t.Fatal(err)
		}
	}
	needs := slices.Concat(Encoder.Named("libx264"), Demuxer.Named("matroska"), Filter.Named("overlay"))
	install("libopenh264", time.Unix(1, 0))
	for range 2 {
		if err := Require(t.Context(), append(needs, Filter.Named("xstack")...)); err == nil || !strings.HasPrefix(err.Error(), "ffmpeg lacks the encoder libx264, the filter xstack: install") {
			t.Errorf("got %v", err)
		}
	}
	if runs, _ := os.ReadFile(filepath.Join(dir, "runs")); strings.Count(string(runs), "run") != 3 {
		t.Errorf("ffmpeg ran %d times for three kinds of component", strings.Count(string(runs), "run"))
	}
	install("libx264", time.Unix(2, 0))
	if err := Require(t.Context(), needs); err != nil {
		t.Error(err)
	}
}
