package installer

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
	"testing/fstest"
	"time"
)

const pinnedContent, installedSize = "0123456789", 2000e6

var product = Product{Name: "speech", BuildSize: installedSize, Memory: 1.5 * installedSize}

// installFixture is an installation of one small model.
type installFixture struct {
	Installation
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
	f.Installation = Installation{
		Product: product, Out: io.Discard, Dir: t.TempDir(),
		Pins:  []Pin{{Size: int64(len(pinnedContent)), SHA256: sum, URL: server.URL + "/model"}},
		free:  func(string) (uint64, bool) { return 0, false },
		Probe: func(context.Context, string, string) error { return nil },
		Build: func(_ context.Context, _, to string) error {
			f.builds++
			f.write(filepath.Join(to, "weights"), "new")
			return nil
		},
	}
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
	partial := newInstallFixture(t).Pins[0].partialName()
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
				f.From = t.TempDir()
				f.write(filepath.Join(f.From, "model"), pinnedContent)
			}
			f.free = func(string) (uint64, bool) { return uint64(installedSize + c.need - 1), true }
			expectText(t, "one byte less", f.Run(t.Context()), "not enough disk space in "+f.Dir)
			if f.requests.Load() > 0 {
				t.Error("downloaded before the refusal")
			}
			f.free = func(string) (uint64, bool) { return uint64(installedSize + c.need), true }
			build := f.Build
			f.Build = func(ctx context.Context, from, to string) error {
				if c.from {
					f.expectEntries(f.path(downloadDir))
				} else {
					f.expectEntries(f.path(downloadDir), "model")
				}
				return build(ctx, from, to)
			}
			expectText(t, "just enough", f.Run(t.Context()), "")
			f.expectEntries(f.Dir, currentDir)
		})
	}
}

func TestSpaceWithTheDownloadOnAnotherDisk(t *testing.T) {
	f, other := newInstallFixture(t), t.TempDir()
	f.write(filepath.Join(other, "notes"), "the operator's")
	if err := os.Symlink(other, f.path(downloadDir)); err != nil {
		t.Fatal(err)
	}
	free := map[string]uint64{f.Dir: installedSize, f.path(downloadDir): 9}
	f.free = func(dir string) (uint64, bool) { return free[dir], true }
	expectText(t, "small", f.Run(t.Context()), "the download needs")
	free[f.path(downloadDir)]++
	expectText(t, "large enough", f.Run(t.Context()), "")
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
			f.Build = func(_ context.Context, _, to string) error {
				f.write(filepath.Join(to, "weights"), "half")
				if c.interrupt {
					cancel()
				}
				return c.cause
			}
			err := f.Run(ctx)
			expectText(t, "cause", err, c.want)
			expectText(t, "consequence", err, "the earlier installation is unchanged")
			if strings.Contains(fmt.Sprint(err), "\n") {
				t.Errorf("several lines: %v", err)
			}
			f.expectWeights("old")
			f.expectEntries(f.Dir, currentDir, downloadDir)
		})
	}
}

func TestRuntimeIsTestedBeforeTheModelIsDownloaded(t *testing.T) {
	f := newInstallFixture(t)
	f.Probe = func(context.Context, string, string) error { return errors.New("no libstdc++") }
	expectText(t, "error", f.Run(t.Context()), "no libstdc++")
	if f.requests.Load() > 0 {
		t.Error("downloaded the model")
	}
}

func TestKilledSwapIsUndone(t *testing.T) {
	f := newInstallFixture(t)
	f.write(f.path("previous/weights"), "old")
	f.write(f.path("next/weights"), "new")
	f.free = func(string) (uint64, bool) { return 0, true }
	expectText(t, "error", f.Run(t.Context()), "not enough disk space")
	f.expectWeights("old")
	f.expectEntries(f.Dir, currentDir)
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
		{"another recipe", func() { f.Recipe = "3.14" }, 3},
		{"other pins", func() { f.Pins = append(f.Pins, f.Pins[0]) }, 4},
	} {
		step.change()
		if err := f.Run(t.Context()); err != nil || f.builds != step.builds {
			t.Errorf("%s: %d builds, want %d: %v", step.name, f.builds, step.builds, err)
		}
		f.expectWeights("new")
	}
}

func TestDownloadDirectoryOfAnOlderRelease(t *testing.T) {
	f := newInstallFixture(t)
	f.From = t.TempDir()
	f.write(filepath.Join(f.From, "model"), "older")
	f.write(filepath.Join(f.From, "notes.partial"), "the operator's")
	expectText(t, "--from", f.Run(t.Context()), "from another release")
	if s := takeStock(f.From, f.Pins, false); !slices.Equal(s.stale, []string{filepath.Join(f.From, "model")}) {
		t.Errorf("stale: %q", s.stale)
	}
	f.write(filepath.Join(f.From, "model"), "same size!")
	expectText(t, "download", f.fetch(t.Context(), io.Discard, f.Pins, f.From), "")
	expectText(t, "--from again", f.Run(t.Context()), "")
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
	pins := []Pin{{int64(len(content)), fmt.Sprintf("%x", sha256.Sum256([]byte(content))), server.URL + "/model"}}
	for _, step := range []struct{ served, wantRange, wantErr string }{
		{"0123xxxxxx", "", "altered"},
		{content[:4], "", "run the command again"},
		{content, "bytes=4-", "<nil>"},
	} {
		served = step.served
		err := product.fetch(t.Context(), io.Discard, pins, dir)
		if got := <-ranges; got != step.wantRange || !strings.Contains(fmt.Sprint(err), step.wantErr) {
			t.Errorf("%+v: range %q, %v", step, got, err)
		}
	}
	if err := product.fetch(t.Context(), io.Discard, pins, dir); err != nil || len(ranges) > 0 {
		t.Errorf("a complete file was requested again: %v", err)
	}
}

// The checksum is stored, so a change of its form would make every installation outdated.
func TestChecksumOfEarlierReleases(t *testing.T) {
	f := newInstallFixture(t)
	f.Recipe, f.Scripts = "/usr/bin/python3 3.11", fstest.MapFS{"worker.py": {Data: []byte("pass")}}
	covered := "/usr/bin/python3 3.11\n" + f.Pins[0].SHA256 + "\npassworker.py 4\noldweights 3\n"
	f.write(f.path("current/weights"), "old")
	f.write(f.path("current/checksum"), fmt.Sprintf("%x\n", sha256.Sum256([]byte(covered))))
	expectText(t, "error", f.Run(t.Context()), "")
	f.expectWeights("old")
}

func TestOnlyProgramsAreExecutable(t *testing.T) {
	f := newInstallFixture(t)
	f.Build = func(_ context.Context, _, to string) error {
		f.write(filepath.Join(to, "bin/server"), "")
		f.write(filepath.Join(to, "lib/bin/script"), "")
		return nil
	}
	expectText(t, "error", f.Run(t.Context()), "")
	for name, want := range map[string]fs.FileMode{"bin/server": 0o755, "lib/bin/script": 0o644} {
		if info, err := os.Stat(f.path("current/" + name)); err != nil || info.Mode() != want {
			t.Errorf("%s is %v: %v", name, info, err)
		}
	}
}
