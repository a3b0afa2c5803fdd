package engine

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

const pinnedContent = "0123456789"

// installFixture is an installation of one small model, with a Python that does nothing.
type installFixture struct {
	installation
	t        *testing.T
	requests atomic.Int32
	builds   int
}

func newInstallFixture(t *testing.T) *installFixture {
	f := &installFixture{t: t}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.requests.Add(1)
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(pinnedContent))
	}))
	t.Cleanup(server.Close)
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte(pinnedContent)))
	f.installation = installation{
		out: io.Discard, dir: t.TempDir(), python: interpreter{path: filepath.Join(t.TempDir(), "python")},
		pins: []pin{{size: int64(len(pinnedContent)), sha256: sum, url: server.URL + "/model"}},
		free: func(string) (uint64, bool) { return 0, false },
		build: func(_ context.Context, _ string, _ []pin, _, to string) error {
			f.builds++
			f.write(filepath.Join(to, "weights"), "new")
			return nil
		},
	}
	f.write(f.python.path, "#!/bin/sh\n")
	return f
}

func (f *installFixture) write(path, content string) {
	f.t.Helper()
	err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o755))
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *installFixture) expectWeights(want string) {
	f.t.Helper()
	if got, err := os.ReadFile(f.path("current/weights")); string(got) != want {
		f.t.Errorf("the installed weights are %q, want %q: %v", got, want, err)
	}
}

func (f *installFixture) expectEntries(dir string, want ...string) {
	f.t.Helper()
	if got, err := fs.Glob(os.DirFS(dir), "*"); !slices.Equal(got, want) {
		f.t.Errorf("%s contains %q, want %q: %v", dir, got, want, err)
	}
}

func TestSpaceForThePeak(t *testing.T) {
	partial := newInstallFixture(t).pins[0].partialName()
	for name, c := range map[string]struct {
		files map[string]string // in the download directory
		from  bool
		need  int64 // beyond installedSize
	}{
		"nothing downloaded":          {need: 10},
		"interrupted":                 {files: map[string]string{partial: "0123"}, need: 6},
		"complete":                    {files: map[string]string{"model": pinnedContent}},
		"older release":               {files: map[string]string{"model": "abc", "old.whl": "de"}, need: 5},
		"older release, larger model": {files: map[string]string{"model": "abcdefghijkl"}, need: -2},
		"other partial":               {files: map[string]string{"model.0123456789abcdef.partial": "abc"}, need: 7},
		"from":                        {from: true},
		"from, after an interruption": {files: map[string]string{partial: "0123"}, from: true, need: -4},
	} {
		t.Run(name, func(t *testing.T) {
			f := newInstallFixture(t)
			for file, content := range c.files {
				f.write(f.path("download/"+file), content)
			}
			if c.from {
				f.from = t.TempDir()
				f.write(filepath.Join(f.from, "model"), pinnedContent)
			}
			f.free = func(string) (uint64, bool) { return uint64(installedSize + c.need - 1), true }
			expectText(t, "one byte less", f.run(t.Context()), "not enough disk space in "+f.dir)
			if f.requests.Load() > 0 {
				t.Error("downloaded before the refusal")
			}
			f.free = func(string) (uint64, bool) { return uint64(installedSize + c.need), true }
			build := f.build
			f.build = func(ctx context.Context, python string, pins []pin, from, to string) error {
				if c.from {
					f.expectEntries(f.path(downloadDir))
				} else {
					f.expectEntries(f.path(downloadDir), "model")
				}
				return build(ctx, python, pins, from, to)
			}
			expectText(t, "just enough", f.run(t.Context()), "")
			f.expectEntries(f.dir, currentDir)
		})
	}
}

func TestSpaceWithTheDownloadOnAnotherDisk(t *testing.T) {
	f, other := newInstallFixture(t), t.TempDir()
	f.write(filepath.Join(other, "notes"), "the operator's")
	if err := os.Symlink(other, f.path(downloadDir)); err != nil {
		t.Fatal(err)
	}
	free := map[string]uint64{f.dir: installedSize, f.path(downloadDir): 9}
	f.free = func(dir string) (uint64, bool) { return free[dir], true }
	expectText(t, "small", f.run(t.Context()), "the download needs")
	free[f.path(downloadDir)]++
	expectText(t, "large enough", f.run(t.Context()), "")
	f.expectEntries(other, "model", "notes")
}

func TestFreeSpaceOfANewDirectory(t *testing.T) {
	if _, known := freeSpace(filepath.Join(t.TempDir(), "a", "b")); !known {
		t.Error("unknown")
	}
}

func TestFailureKeepsTheEarlierInstallation(t *testing.T) {
	converting := func(status, exception string) error {
		return fmt.Errorf("convert the model: %s\nTraceback (most recent call last):\n  File \"convert.py\"\n%s\n",
			status, exception)
	}
	const failed = "exit status 1"
	for name, c := range map[string]struct {
		cause           error
		full, interrupt bool
		want            string
	}{
		"full in Go":     {cause: errors.Join(&fs.PathError{Err: syscall.ENOSPC}, io.EOF), want: "filled up"},
		"full in Python": {cause: converting(failed, "OSError: No space left on device\nignored"), want: "filled up"},
		"full in NumPy":  {cause: converting(failed, "OSError: 0 written"), full: true, want: "filled up"},
		"killed":         {cause: converting("signal: killed", ""), want: "lack of memory"},
		"no memory":      {cause: converting(failed, "MemoryError"), want: "lack of memory"},
		"interrupted":    {cause: converting("signal: killed", ""), interrupt: true, want: "was interrupted"},
		"other":          {cause: converting(failed, "KeyError: 7"), want: "model: exit status 1: KeyError: 7"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newInstallFixture(t)
			f.write(f.path("current/weights"), "old")
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			f.free = func(string) (uint64, bool) { return 0, c.full && exists(f.path(nextDir)) }
			f.build = func(_ context.Context, _ string, _ []pin, _, to string) error {
				f.write(filepath.Join(to, "weights"), "half")
				if c.interrupt {
					cancel()
				}
				return c.cause
			}
			err := f.run(ctx)
			expectText(t, "cause", err, c.want)
			expectText(t, "consequence", err, "the earlier installation is unchanged")
			if strings.Contains(fmt.Sprint(err), "\n") {
				t.Errorf("several lines: %v", err)
			}
			f.expectWeights("old")
			f.expectEntries(f.dir, currentDir, downloadDir)
		})
	}
}

func TestLibrariesAreTestedBeforeTheModelIsDownloaded(t *testing.T) {
	f := newInstallFixture(t)
	f.write(f.python.path, "#!/bin/sh\nprintf 'Traceback\\nImportError: libstdc++.so.6: no such file\\n'; exit 1\n")
	expectText(t, "error", f.run(t.Context()), "(ImportError: libstdc++.so.6: no such file); install the C++ library")
	if f.requests.Load() > 0 {
		t.Error("downloaded the model")
	}
}

func TestKilledSwapIsUndone(t *testing.T) {
	f := newInstallFixture(t)
	f.write(f.path("previous/weights"), "old")
	f.write(f.path("next/weights"), "new")
	f.free = func(string) (uint64, bool) { return 0, true }
	expectText(t, "error", f.run(t.Context()), "not enough disk space")
	f.expectWeights("old")
	f.expectEntries(f.dir, currentDir)
}

func TestInstallsAgainOnlyAfterAChange(t *testing.T) {
	f := newInstallFixture(t)
	for _, step := range []struct {
		name   string
		change func()
		builds int
	}{
		{"over a release without checksums", func() { f.write(f.path("current/weights"), "old") }, 1},
		{"unchanged", func() {}, 1},
		{"damaged", func() { f.write(f.path("current/weights"), "wen") }, 2},
		{"another Python", func() { f.python.version = "3.14" }, 3},
		{"other pins", func() { f.pins = append(f.pins, f.pins[0]) }, 4},
	} {
		step.change()
		if err := f.run(t.Context()); err != nil || f.builds != step.builds {
			t.Errorf("%s: %d builds, want %d: %v", step.name, f.builds, step.builds, err)
		}
		f.expectWeights("new")
	}
}

func TestDownloadDirectoryOfAnOlderRelease(t *testing.T) {
	f := newInstallFixture(t)
	f.from = t.TempDir()
	f.write(filepath.Join(f.from, "model"), "older")
	f.write(filepath.Join(f.from, "notes.partial"), "the operator's")
	expectText(t, "--from", f.run(t.Context()), "from another release")
	if s := takeStock(f.from, f.pins, false); !slices.Equal(s.stale, []string{filepath.Join(f.from, "model")}) {
		t.Errorf("stale: %q", s.stale)
	}
	f.write(filepath.Join(f.from, "model"), "same size!")
	expectText(t, "download", download(t.Context(), io.Discard, f.pins, f.from), "")
	expectText(t, "--from again", f.run(t.Context()), "")
}
