package telemetry

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// The test uses a missing directory, because even root cannot write to one.
func TestDiskThatCannotBeWritten(t *testing.T) {
	d := disk{dir: t.TempDir(), log: slog.New(slog.DiscardHandler)}
	now := time.Now()
	if !d.due(now) || d.due(now.Add(diskInterval)) {
		t.Fatal("a check starts while another is running")
	}
	d.check()
	if free, failure := d.last(); free == 0 || failure != "" {
		t.Errorf("%d bytes are free, failure %q", free, failure)
	}
	if d.due(now.Add(diskInterval / 2)) {
		t.Error("checked again too early")
	}
	d.dir += "/missing"
	d.check()
	if _, failure := d.last(); failure == "" {
		t.Error("a missing directory is writable")
	}
}

// The failure and the recovery are each logged once.
func TestDiskFailureIsLogged(t *testing.T) {
	var log bytes.Buffer
	d := disk{dir: filepath.Join(t.TempDir(), "data"), log: slog.New(slog.NewTextHandler(&log, nil))}
	d.check()
	d.check()
	if got := log.String(); strings.Count(got, "data cannot be written") != 1 || !strings.Contains(got, d.dir) {
		t.Errorf("logged %s", got)
	}
	if err := os.Mkdir(d.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	d.check()
	d.check()
	if got := log.String(); strings.Count(got, "data can be written again") != 1 {
		t.Errorf("logged %s", got)
	}
}
