package audit

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func start(t *testing.T, dir string, open func(string) (file, error)) *Log {
	t.Helper()
	l, err := Open(Config{Dir: dir, Node: "paris-1", Now: time.Now, Log: slog.New(slog.DiscardHandler), open: open})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// lines returns all lines of all files in a directory, and the file names.
func lines(t *testing.T, dir string) (out, names []string) {
	t.Helper()
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		b, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, f.Name())
		out = append(out, slices.Collect(strings.Lines(string(b)))...)
	}
	return out, names
}

func verify(t *testing.T, dir string) Result {
	t.Helper()
	all, err := Verify(os.DirFS(dir))
	if err != nil || len(all) != 1 {
		t.Fatalf("%+v, %v", all, err)
	}
	return all[0]
}

// In a synctest bubble, time starts on 2000-01-01 at 00:00 UTC.
func TestFilesByDay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "new")
		l := start(t, dir, nil)
		l.Write(Entry{Event: Join, Participant: "ann", Address: "192.0.2.7"})
		time.Sleep(flushInterval + time.Millisecond)
		if got, _ := lines(t, dir); len(got) != 1 {
			t.Errorf("%d lines after %s", len(got), flushInterval)
		}
		time.Sleep(36 * time.Hour)
		l.Write(Entry{Event: Leave, Participant: "ann"})
		l.Close()
		l = start(t, dir, nil)
		l.Write(Entry{Event: RoomFinished})
		l.Close()
		got, names := lines(t, dir)
		if !slices.Equal(names, []string{"paris-1-2000-01-01.jsonl", "paris-1-2000-01-02.jsonl"}) {
			t.Errorf("files %q", names)
		}
		const first = `{"time":"2000-01-01T00:00:00Z","event":"join","participant":"ann","address":"192.0.2.0/24","previous":""}` + "\n"
		// The hash is what sha256sum prints for the first line.
		const second = `{"time":"2000-01-02T12:00:01.001Z","event":"leave","participant":"ann","previous":"e27d6547e9ea99d80dc58c8c2edd699f836d66924f6ebafae1561f2e62a7add4"}` + "\n"
		if len(got) != 3 || got[0] != first || got[1] != second {
			t.Errorf("%s", got)
		}
		if r := verify(t, dir); r.Bad != nil || r.Lines != 3 || r.Files != 2 || !r.Begins || r.Cut || r.Until.Day() != 2 {
			t.Errorf("%+v", r)
		}
	})
}

// A power loss can truncate the last line at any point. The node continues the log after the truncated line, on the
// same day or a later one.
func TestTruncatedLine(t *testing.T) {
	dir := logOf(t, 2)
	all, names := lines(t, dir)
	path, whole := filepath.Join(dir, names[0]), strings.Join(all, "")
	for _, cut := range []string{"", "{", whole[len(all[0]) : len(whole)-2], strings.Repeat("\x00", 3*maxLine), "\n", "x\ny"} {
		for _, later := range []time.Duration{0, 24 * time.Hour} {
			synctest.Test(t, func(t *testing.T) { // the fake clock starts on the file's day
				if err := os.WriteFile(path, []byte(whole+cut), 0o600); err != nil {
					t.Fatal(err)
				}
				if r := verify(t, dir); r.Bad != nil || r.Lines != 2 || r.Cut != (cut != "") {
					t.Errorf("%.9q: %+v", cut, r)
				}
				time.Sleep(later)
				for range 2 {
					l := start(t, dir, nil)
					l.Write(Entry{Event: Leave})
					l.Close()
				}
				if r := verify(t, dir); r.Bad != nil || r.Lines != 4 || r.Cut {
					t.Errorf("%.9q, continued after %s: %+v, %v", cut, later, r, r.Bad)
				}
				if later > 0 {
					if err := os.Remove(filepath.Join(dir, "paris-1-2000-01-02.jsonl")); err != nil {
						t.Fatal(err)
					}
				}
			})
		}
	}
}

// A line that lacks only its newline counts as complete.
func TestMissingNewline(t *testing.T) {
	dir := logOf(t, 2)
	all, names := lines(t, dir)
	if err := os.WriteFile(filepath.Join(dir, names[0]), []byte(strings.TrimSuffix(strings.Join(all, ""), "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		l := start(t, dir, nil)
		l.Write(Entry{Event: Leave})
		l.Close()
	})
	if r := verify(t, dir); r.Bad != nil || r.Lines != 3 || r.Files != 1 {
		t.Errorf("%+v, %v", r, r.Bad)
	}
}

// disk simulates a disk that fills up. space is the number of bytes that can still be written.
type disk struct{ space atomic.Int64 }

type fullFile struct {
	file
	disk *disk
}

func (f *fullFile) Write(b []byte) (int, error) {
	n := min(len(b), int(f.disk.space.Load()))
	f.disk.space.Add(-int64(n))
	if n, err := f.file.Write(b[:n]); n < len(b) {
		return n, errors.Join(err, syscall.ENOSPC)
	}
	return n, nil
}

// Entries are queued while the disk is full. Entries that overflow the queue are counted, and the count is also
// recorded in the log.
func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, d := t.TempDir(), new(disk)
		d.space.Store(300)
		l := start(t, dir, func(path string) (file, error) {
			f, err := openFile(path)
			return &fullFile{f, d}, err
		})
		for range 5 {
			l.Write(Entry{Event: Join, Room: "standup"})
		}
		time.Sleep(10 * time.Second)
		if written, dropped := l.Stats(); written != 2 || dropped != 0 {
			t.Errorf("%d written, %d dropped while the disk is full", written, dropped)
		}
		if r := verify(t, dir); r.Bad != nil || !r.Cut {
			t.Errorf("%+v", r)
		}
		for range maxBatch + maxQueue {
			l.Write(Entry{Event: Join})
			synctest.Wait()
		}
		d.space.Store(1 << 30)
		time.Sleep(2 * time.Second)
		l.Write(Entry{Event: Leave})
		l.Close()
		written, dropped := l.Stats()
		r := verify(t, dir)
		if r.Bad != nil || r.Cut || r.Lines != int(written) || r.Lost != dropped || dropped != 3 || written != maxBatch+maxQueue+3 {
			t.Errorf("%d written, %d dropped; %+v", written, dropped, r)
		}
	})
}

func TestUnusableDirectory(t *testing.T) {
	_, err := Open(Config{
		Dir: t.TempDir(), Node: "paris", Now: time.Now, Log: slog.New(slog.DiscardHandler),
		open: func(string) (file, error) { return nil, fs.ErrPermission },
	})
	if err == nil || !strings.Contains(err.Error(), "audit.dir") {
		t.Error(err)
	}
}

func TestMask(t *testing.T) {
	for address, want := range map[string]string{
		"192.0.2.7": "192.0.2.0/24", "::ffff:192.0.2.7": "192.0.2.0/24", "2001:db8:1:2::3": "2001:db8:1::/48", "": "", "ann": "",
	} {
		if got := mask(address, false); got != want {
			t.Errorf("%s: %s, want %s", address, got, want)
		}
	}
	if got := mask("::ffff:192.0.2.7", true); got != "192.0.2.7" {
		t.Error(got)
	}
}

func TestLongNamesAreTruncated(t *testing.T) {
	e := Entry{Room: strings.Repeat("é", maxField)}
	e.sanitize(false)
	if b, err := json.Marshal(e); err != nil || len(b) > 2*maxField || !strings.HasSuffix(e.Room, "é...") {
		t.Errorf("%s: %v", b, err)
	}
}
