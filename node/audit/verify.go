package audit

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"
)

// Result is the outcome of verifying one node's log.
type Result struct {
	Node  string `json:"node"`
	Files int    `json:"files"`
	Lines int    `json:"lines"`
	// From and Until are the times of the first and the last entry.
	From  time.Time `json:"from,omitzero"`
	Until time.Time `json:"until,omitzero"`
	// Lost counts entries that the node could not write.
	Lost uint64 `json:"lost"`
	// Begins is false if the first line refers to earlier lines that are missing, which means that old files were
	// removed.
	Begins bool `json:"begins"`
	// Cut is true if the last line is truncated, as can happen after a power loss.
	Cut bool `json:"cut"`
	// Last is the hash of the last complete line.
	Last string `json:"last"`
	// Bad is the first line that failed verification, or nil if there is none.
	Bad *Bad `json:"bad,omitempty"`
}

// Bad describes a line that breaks the hash chain.
type Bad struct {
	File   string `json:"file"`
	Line   int    `json:"line"`
	Reason string `json:"reason"`
}

func (b *Bad) Error() string { return fmt.Sprintf("%s:%d: %s", b.File, b.Line, b.Reason) }

// Verify checks the log files in a directory and returns a Result for each node.
func Verify(dir fs.FS) ([]Result, error) {
	files, err := filesOf(dir)
	if err != nil {
		return nil, err
	}
	var out []Result
	for _, node := range slices.Sorted(maps.Keys(files)) {
		v := &verification{Result: Result{Node: node, Files: len(files[node])}}
		for _, name := range files[node] {
			if err := v.file(dir, name); err != nil {
				return nil, err
			}
		}
		v.Cut, v.Last = v.chain.cut != nil, v.chain.previous
		out = append(out, v.Result)
	}
	return out, nil
}

type verification struct {
	Result
	chain chain
	// whole is the position of the last complete line, and cut the position of the first invalid data after it.
	whole, cut Bad
}

func (v *verification) file(dir fs.FS, name string) error {
	f, err := dir.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = read(f, func(number int, line []byte, e *Entry) {
		at := Bad{File: name, Line: number}
		switch {
		case v.Bad != nil: // nothing after the first bad line can be trusted
		case e == nil:
			if v.chain.cut == nil {
				v.cut = at
			}
			v.chain.addCut(line)
		case v.check(e):
			v.chain.add(line)
			v.whole = at
		}
	})
	return err
}

// check reports whether an entry correctly continues the chain.
func (v *verification) check(e *Entry) bool {
	first := v.Lines == 0
	switch {
	case v.chain.cut != nil && e.Cut != v.chain.cutHash():
		return v.fail(v.cut, "this line is not a valid log entry")
	case !first && (e.Previous != v.chain.previous || e.Cut != v.chain.cutHash()):
		return v.fail(v.whole, "this line was changed, or lines after it were deleted or inserted")
	case first:
		v.From, v.Begins = e.Time, e.Previous == ""
	}
	v.Until = e.Time
	v.Lines++
	v.Lost += e.Lost
	return true
}

func (v *verification) fail(at Bad, reason string) bool {
	at.Reason = reason
	v.Bad = &at
	return false
}
