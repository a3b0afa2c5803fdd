package storage

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestDisk(t *testing.T) {
	dir := t.TempDir()
	ctx := t.Context()
	for i, want := range []string{"a/b.webm", "a/b-2.webm"} {
		d, err := OpenDisk(dir, "EG_1")
		if err != nil {
			t.Fatal(err)
		}
		for _, chunk := range []string{"000-000001.mkv", "000-000000.mkv", "000-000001.mkv"} {
			if err := d.Put(ctx, chunk, []byte(chunk)); err != nil {
				t.Fatal(err)
			}
		}
		if ids := Unfinished(dir); !slices.Equal(ids, []string{"EG_1"}) {
			t.Errorf("unfinished: %v", ids)
		}
		names, err := d.List(ctx)
		if err != nil || !slices.Equal(names, []string{"000-000000.mkv", "000-000001.mkv"}) {
			t.Errorf("chunks: %v %v", names, err)
		}
		r, err := d.Get(ctx, names[1])
		if err != nil {
			t.Fatal(err)
		}
		if b, err := io.ReadAll(r); err != nil || string(b) != names[1] {
			t.Errorf("piece: %q %v", b, err)
		}
		_ = r.Close()
		placed, err := d.Finish(ctx, "/a/b.webm", strings.NewReader("whole"), 5)
		name, location := placed.Filename, placed.Location
		again, _ := d.Finish(ctx, "/a/b.webm", strings.NewReader("whole"), 5) // as after a node failure
		if err := d.Discard(ctx); err != nil || again != placed {
			t.Errorf("finished twice: %s and %s, %v", name, again, err)
		}
		if err != nil || name != want || location != filepath.Join(dir, want) {
			t.Errorf("file %d: %s at %s: %v", i, name, location, err)
		}
		if b, err := os.ReadFile(location); err != nil || string(b) != "whole" {
			t.Errorf("file %d: %q %v", i, b, err)
		}
		if ids := Unfinished(dir); len(ids) > 0 {
			t.Errorf("chunks remain for %v", ids)
		}
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	}
}

// Purge deletes only old chunks that the caller does not want to keep.
func TestPurge(t *testing.T) {
	dir, now := t.TempDir(), time.Unix(1e9, 0)
	for id, age := range map[string]time.Duration{"EG_old": 2 * time.Hour, "EG_wanted": 2 * time.Hour, "EG_new": 0} {
		d, err := OpenDisk(dir, id)
		if err == nil {
			err = errors.Join(d.Put(t.Context(), "1.mkv", []byte("1")), d.Close())
		}
		if err == nil {
			err = os.Chtimes(filepath.Join(dir, unfinishedDir, id), now.Add(-age), now.Add(-age))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	purged, err := Purge(dir, now.Add(-time.Hour), func(id string) bool { return id == "EG_wanted" })
	if err != nil || !slices.Equal(purged, []string{"EG_old"}) || !slices.Equal(Unfinished(dir), []string{"EG_new", "EG_wanted"}) {
		t.Errorf("deleted %v, left %v: %v", purged, Unfinished(dir), err)
	}
}

// Neither a relative path nor a symlink can escape the directory.
func TestDiskConfinesPaths(t *testing.T) {
	dir, outside := t.TempDir(), t.TempDir()
	if err := os.Symlink(outside, filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	d, err := OpenDisk(dir, "EG_1")
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	for _, name := range []string{"../x", "a/../../x", "link/x"} {
		if at, err := d.Finish(t.Context(), name, strings.NewReader("x"), 1); err == nil {
			t.Errorf("%s was written to %s", name, at)
		}
	}
	if list, _ := os.ReadDir(outside); len(list) > 0 {
		t.Errorf("written outside: %v", list)
	}
}
