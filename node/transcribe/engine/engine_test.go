package engine

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/node/transcribe/asr"
)

func TestEveryPlatformHasAllFiles(t *testing.T) {
	for _, platform := range []string{"linux/amd64", "linux/arm64", "darwin/arm64"} {
		for _, python := range []string{"3.11", "3.12", "3.13", "3.14"} {
			pins, err := pinsFor(platform, python)
			var names []string
			for _, p := range pins {
				name, _, _ := strings.Cut(p.name(), "-")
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

func TestDownloadContinuesAndVerifies(t *testing.T) {
	const content = "0123456789"
	served, ranges := content, make(chan string, 9)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ranges <- r.Header.Get("Range")
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(served))
	}))
	defer server.Close()
	dir := t.TempDir()
	pins := []pin{{int64(len(content)), fmt.Sprintf("%x", sha256.Sum256([]byte(content))), server.URL + "/model"}}
	for _, step := range []struct{ served, wantRange, wantErr string }{
		{"0123xxxxxx", "", "altered"},
		{content[:4], "", "run the command again"},
		{content, "bytes=4-", "<nil>"},
	} {
		served = step.served
		err := download(t.Context(), io.Discard, pins, dir)
		if got := <-ranges; got != step.wantRange || !strings.Contains(fmt.Sprint(err), step.wantErr) {
			t.Errorf("%+v: range %q, %v", step, got, err)
		}
	}
	if err := download(t.Context(), io.Discard, pins, dir); err != nil || len(ranges) > 0 {
		t.Errorf("a complete file was requested again: %v", err)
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
	if Find(dir) != "" {
		t.Error("found an engine in an empty directory")
	}
	if err := errors.Join(os.Mkdir(filepath.Join(dir, currentDir), 0o755),
		os.WriteFile(filepath.Join(dir, currentDir, pythonLink), []byte(fakeWorker), 0o755)); err != nil {
		t.Fatal(err)
	}
	return Find(dir)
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
