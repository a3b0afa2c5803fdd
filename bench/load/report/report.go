// Package report writes the results of a load test to a directory, reads them back, and compares them.
package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"maille/bench/load/result"
)

const (
	resultFile = "result.json"
	// maxResultSize is the size limit for the file that Read loads, in bytes. One hour with 150 participants takes
	// about 5 MB.
	maxResultSize = 256 << 20
)

// Write creates dir and writes five files to it: summary.json for scripts (see Summary), series.csv with one row per
// second, report.html for a browser, junit.xml for CI, and result.json with the full data for Read.
func Write(dir string, r *result.Result, goals []result.Goal) error {
	s := Summarize(r, goals)
	return writeFiles(dir, map[string]func(io.Writer) error{
		resultFile:     func(w io.Writer) error { return json.NewEncoder(w).Encode(r) },
		"summary.json": func(w io.Writer) error { return indented(w, s) },
		"junit.xml":    func(w io.Writer) error { return junit(w, s) },
		"series.csv":   func(w io.Writer) error { return series(w, r) },
		"report.html":  func(w io.Writer) error { return page(w, r, s) },
	})
}

func writeFiles(dir string, writers map[string]func(io.Writer) error) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("report: %w", err)
	}
	for name, write := range writers {
		if err := create(filepath.Join(dir, name), write); err != nil {
			return fmt.Errorf("report: %w", err)
		}
	}
	return nil
}

func create(name string, write func(io.Writer) error) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(write(f), f.Close())
}

func indented(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// Read returns the results that Write stored in dir.
func Read(dir string) (*result.Result, error) {
	f, err := os.Open(filepath.Join(dir, resultFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s does not contain %s; specify a directory written by maille bench run --out", dir, resultFile)
	}
	if err != nil {
		return nil, fmt.Errorf("report: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("report: %w", err)
	}
	if info.Size() > maxResultSize {
		return nil, fmt.Errorf("report: %s is %d bytes, over the limit of %d", f.Name(), info.Size(), maxResultSize)
	}
	r := new(result.Result)
	if err := json.NewDecoder(io.LimitReader(f, maxResultSize)).Decode(r); err != nil {
		return nil, fmt.Errorf("report: %s: %w", f.Name(), err)
	}
	return r, nil
}
