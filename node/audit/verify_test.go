package audit

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

// logOf writes n lines, one every 5 hours, and returns their directory.
func logOf(t *testing.T, n int) string {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		l := start(t, dir, nil)
		for range n {
			l.Write(Entry{Event: Join, Room: "standup"})
			time.Sleep(5 * time.Hour)
		}
		l.Close()
	})
	return dir
}

// Verify detects and locates any changed, corrupted, deleted or duplicated line, except for the last line.
func TestVerifyNamesTheFirstBadLine(t *testing.T) {
	const n = 12
	dir := logOf(t, n)
	original := make(map[string][]byte)
	type place struct {
		name string
		line int
	}
	var places []place
	_, names := lines(t, dir)
	for _, name := range names {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		original[name] = b
		for i := range bytes.Count(b, []byte{'\n'}) {
			places = append(places, place{name, i + 1})
		}
	}
	rapid.Check(t, func(rt *rapid.T) {
		for name, b := range original {
			if err := os.WriteFile(filepath.Join(dir, name), b, 0o600); err != nil {
				rt.Fatal(err)
			}
		}
		at := rapid.IntRange(1, n-2).Draw(rt, "line") // zero-based index into the whole log
		p := places[at]
		all := slices.Collect(bytes.Lines(original[p.name]))
		i, want := p.line-1, places[at]
		switch rapid.SampledFrom([]string{"change", "break", "delete", "copy"}).Draw(rt, "what") {
		case "change":
			all[i] = bytes.Replace(all[i], []byte("standup"), []byte("other"), 1)
		case "break":
			all[i] = all[i][1:]
		case "delete":
			all, want = slices.Delete(all, i, i+1), places[at-1]
		case "copy":
			all = slices.Insert(all, i, all[i])
		}
		if err := os.WriteFile(filepath.Join(dir, p.name), bytes.Join(all, nil), 0o600); err != nil {
			rt.Fatal(err)
		}
		if bad := verify(t, dir).Bad; bad == nil || bad.File != want.name || bad.Line != want.line {
			rt.Fatalf("found %v, want %v", bad, want)
		}
	})
}

func TestOldFilesMayBeRemoved(t *testing.T) {
	dir := logOf(t, 20)
	_, names := lines(t, dir)
	if err := os.Remove(filepath.Join(dir, names[0])); err != nil {
		t.Fatal(err)
	}
	if r := verify(t, dir); r.Bad != nil || r.Begins {
		t.Errorf("%+v", r)
	}
	if err := os.Remove(filepath.Join(dir, names[2])); err != nil {
		t.Fatal(err)
	}
	if r := verify(t, dir); r.Bad == nil || r.Bad.File != names[1] {
		t.Errorf("a file between others is missing: %+v", r)
	}
}

func FuzzVerify(f *testing.F) {
	f.Add([]byte("{\"previous\":\"\"}\n{}\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "a-2000-01-01.jsonl"), b, 0o600); err != nil {
			t.Fatal(err)
		}
		verify(t, dir)
	})
}
