package doctor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
	"maille/node/subtitles/asr"
	"maille/node/subtitles/engine"
)

// slowEngine answers after its delay.
type slowEngine struct {
	asr.Client
	delay time.Duration
	err   error
}

func (slowEngine) SampleRate() int { return 16000 }

func (s slowEngine) Transcribe(ctx context.Context, _ asr.Request) (asr.Result, error) {
	select {
	case <-time.After(s.delay):
		return asr.Result{Segments: []asr.Segment{{Text: "Welcome."}}}, s.err
	case <-ctx.Done():
		return asr.Result{}, ctx.Err()
	}
}

func TestOnlyABrokenEngineIsReinstalled(t *testing.T) {
	for client, want := range map[slowEngine]string{
		{delay: time.Second}:                 "",
		{delay: 3 * time.Second}:             "idle", // enough for one pass, but not for all
		{delay: 40 * time.Second}:            "idle",
		{delay: time.Hour}:                   "idle",
		{err: engine.ErrBusy}:                "idle",
		{err: errors.New("no module numpy")}: engine.InstallCommand,
	} {
		synctest.Test(t, func(t *testing.T) {
			var e examination
			e.measureEngine(t.Context(), client, 2.5, engine.InstallCommand)
			if f := e.findings[0]; !strings.Contains(f.Fix, want) || (f.Status == OK) != (want == "") {
				t.Errorf("%+v: got %+v", client, f)
			}
		})
	}
}

func TestEngineDirectoryWithoutTheCurrentEngine(t *testing.T) {
	dir := t.TempDir()
	examine := func(want string) {
		t.Helper()
		e := examination{cfg: config.Config{Transcribe: config.Transcribe{EngineDir: dir}}}
		e.speech(t.Context())
		last := e.findings[len(e.findings)-1]
		if !strings.Contains(last.Text, want) || last.Fix != fmt.Sprint(engine.InstallCommand, " --dir ", dir) {
			t.Errorf("got %+v, want %q", e.findings, want)
		}
	}
	examine("contains no speech engine")
	if err := os.Mkdir(filepath.Join(dir, "current"), 0o755); err != nil {
		t.Fatal(err)
	}
	examine(engine.OutdatedNotice)
}
