package engine

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/node/models/installer"
	"maille/node/subtitles/asr"
)

func TestEveryPlatformHasAllFiles(t *testing.T) {
	for _, platform := range []string{"linux/amd64", "linux/arm64", "darwin/arm64"} {
		for _, python := range []string{"3.11", "3.12", "3.13", "3.14"} {
			pins, err := pinsFor(platform, python)
			var names []string
			for _, p := range pins {
				name, _, _ := strings.Cut(p.Name(), "-")
				names = append(names, name)
			}
			const want = "onnxruntime numpy onnx ml_dtypes protobuf typing_extensions " +
				"Resemblyzer jadia pyannote canary canary parakeet parakeet"
			if strings.Join(names, " ") != want {
				t.Errorf("%s with Python %s: %v, %v", platform, python, names, err)
			}
		}
	}
	if _, err := pinsFor("linux/amd64", "3.9"); err == nil {
		t.Error("Python 3.9 has no wheels")
	}
}

// fakeWorker speaks format 1. It answers with its niceness and whether it sees the test's environment, or in Italian
// with its process ID. It crashes on German.
const fakeWorker = `#!/bin/sh
echo '[]'
while read -r request; do
	word=$(ps -o nice= -p $$)$ENGINE_SECRET
	case $request in
	*'"de"'*) printf 'Traceback\nMemoryError\n' >&2; exit 1 ;;
	*'"it"'*) word=$$ ;;
	esac
	dd bs=1 count=8 of=/dev/null 2>/dev/null
	echo '[{"word":"'$word'","start":0,"end":1}]'
done
`

func installFake(t *testing.T) (dir string) {
	dir = t.TempDir()
	if installer.Installed(dir) {
		t.Error("found an engine in an empty directory")
	}
	if err := errors.Join(os.Mkdir(filepath.Join(dir, "current"), 0o755),
		os.WriteFile(filepath.Join(dir, "current", pythonLink), []byte(fakeWorker), 0o755)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func transcribe(t *testing.T, e *Engine, language string) (string, error) {
	request := asr.Request{Audio: asr.Whole(slices.Repeat([]int16{10}, 4)), Language: language}
	result, err := e.Transcribe(t.Context(), request)
	return result.Text(), err
}

func TestWorkerIsConfinedAndRestarted(t *testing.T) {
	t.Setenv("ENGINE_SECRET", "leaked")
	e := Start(installFake(t), slog.New(slog.DiscardHandler))
	defer e.Close()
	if text, err := transcribe(t, e, ""); text != "19" || !e.Outdated() {
		t.Errorf("got %q, %v; outdated: %v", text, err, e.Outdated())
	}
	if _, err := transcribe(t, e, "de"); !strings.HasSuffix(fmt.Sprint(err), ": MemoryError") {
		t.Errorf("after a crash: %v", err)
	}
	for text := ""; text != "19"; time.Sleep(minRestartDelay / 10) { // the test times out unless the worker restarts
		text, _ = transcribe(t, e, "")
	}
}

func TestNodesOfOneProcessShareAWorker(t *testing.T) {
	dir, log := installFake(t), slog.New(slog.DiscardHandler)
	first, second := Start(dir, log), Start(dir, log)
	before, _ := transcribe(t, first, "it")
	first.Close()
	first.Close()
	if after, err := transcribe(t, second, "it"); after != before || err != nil {
		t.Errorf("process %s answered one node, and %s the other: %v", before, after, err)
	}
	second.Close()
	if _, err := transcribe(t, second, "it"); err == nil {
		t.Error("the worker has outlived its last node")
	}
}
