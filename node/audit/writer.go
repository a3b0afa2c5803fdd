package audit

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"maille/node/audit/forward"
)

// fileName matches log file names, such as paris-2026-01-31.jsonl for the node paris.
var fileName = regexp.MustCompile(`^(.+)-(\d{4}-\d{2}-\d{2})\.jsonl$`)

// filesOf returns the names of the log files in a directory, grouped by node and sorted oldest first.
func filesOf(dir fs.FS) (map[string][]string, error) {
	list, err := fs.ReadDir(dir, ".")
	out := make(map[string][]string)
	for _, f := range list {
		if m := fileName.FindStringSubmatch(f.Name()); m != nil && !f.IsDir() {
			out[m[1]] = append(out[m[1]], f.Name())
		}
	}
	return out, err
}

type file interface {
	io.Writer
	Sync() error
	Close() error
}

func openFile(path string) (file, error) {
	return os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
}

// noFile stands in for the file on a node that only forwards its log.
type noFile struct{ io.Writer }

func openNoFile(string) (file, error) { return noFile{io.Discard}, nil }

func (noFile) Sync() error  { return nil }
func (noFile) Close() error { return nil }

// writer appends to one day's file.
type writer struct {
	file
	day   string
	chain chain
}

func (w *writer) close() error { return w.Close() }

func dayOf(t time.Time) string { return t.UTC().Format(time.DateOnly) }

// resume reopens the node's newest file, or starts a new file if now falls on a later day.
func (l *Log) resume(now time.Time) (*writer, error) {
	if l.cfg.Dir == "" {
		return &writer{file: noFile{io.Discard}, day: dayOf(now)}, nil
	}
	dir := os.DirFS(l.cfg.Dir)
	all, err := filesOf(dir)
	if err != nil {
		return nil, err
	}
	w, ended, names := &writer{day: dayOf(now)}, true, all[l.cfg.Node]
	for i := len(names) - 1; i >= 0 && w.chain.previous == ""; i-- { // the newest file may not contain a complete line
		w.chain = chain{}
		for _, name := range names[i:] {
			if ended, err = w.chain.follow(dir, name); err != nil {
				return nil, err
			}
		}
	}
	if len(names) > 0 {
		newest := fileName.FindStringSubmatch(names[len(names)-1])[2]
		if !ended {
			if err := l.endLine(newest); err != nil {
				return nil, err
			}
		}
		w.day = max(w.day, newest) // never go back to an earlier day, even if the clock was wrong
	}
	w.file, err = l.cfg.open(l.path(w.day))
	return w, err
}

func (l *Log) path(day string) string {
	return filepath.Join(l.cfg.Dir, l.cfg.Node+"-"+day+".jsonl")
}

// endLine terminates a truncated line with a newline. The line is not removed, because the file may be append-only.
func (l *Log) endLine(day string) error {
	f, err := l.cfg.open(l.path(day))
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.Write([]byte{'\n'})
	return err
}

// follow extends the chain with the lines of a file.
func (c *chain) follow(dir fs.FS, name string) (ended bool, err error) {
	f, err := dir.Open(name)
	if err != nil {
		return false, err
	}
	defer f.Close()
	return read(f, func(_ int, line []byte, e *Entry) {
		if e == nil {
			c.addCut(line)
		} else {
			c.add(line)
		}
	})
}

// append writes the leading entries of batch that belong to one day, and returns the number of complete lines written.
func (l *Log) append(batch []Entry) (n int, err error) {
	w := l.out
	if day := dayOf(batch[0].Time); day > w.day {
		next, err := l.cfg.open(l.path(day))
		if err != nil {
			return 0, err
		}
		if err := w.Sync(); err != nil {
			l.report(err)
		}
		_ = w.Close()
		w.file, w.day = next, day
	}
	var out []byte
	var lines []forward.Line
	lost := l.lost.Load()
	for i, e := range batch {
		if dayOf(e.Time) > w.day {
			break
		}
		if i == 0 {
			e.Lost = lost
		}
		line, err := w.chain.encode(e)
		if err != nil {
			return 0, err
		}
		text := line[:len(line)-1]
		w.chain.add(text)
		out = append(out, line...)
		lines = append(lines, forward.Line{Time: e.Time, Event: e.Event, JSON: text, Hash: w.chain.previous})
	}
	wrote, err := w.Write(out)
	n = bytes.Count(out[:wrote], []byte{'\n'})
	if n > 0 {
		l.lost.Add(-lost)
	}
	l.written.Add(uint64(n))
	if l.cfg.Forward != nil {
		for _, line := range lines[:n] { // the others are encoded again, with other hashes
			l.cfg.Forward(line)
		}
	}
	return n, err
}
