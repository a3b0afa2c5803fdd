package audit

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"maille/node/audit/forward"
)

// Result is the outcome of verifying one node's log.
type Result struct {
	Node  string `json:"node"`
	Files int    `json:"files"`
	Lines int    `json:"lines"`
	// From and Until are the times of the first and the last entry.
	From  time.Time `json:"from,omitzero"`
	Until time.Time `json:"until,omitzero"`
	// Lost counts entries that the node could not write or, in a collector's copy, forward.
	Lost uint64 `json:"lost"`
	// Restarts counts the places in a collector's copy at which a node without audit.dir started a new hash chain.
	Restarts int `json:"restarts,omitempty"`
	// Gaps counts the places in a collector's copy at which lines are announced as lost. The chain breaks there too.
	Gaps int `json:"gaps,omitempty"`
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
func Verify(dir fs.FS) ([]Result, error) { return verifyAll(dir, (*verification).line) }

// VerifyForwarded is like Verify for a collector's copy of the log. It accepts repeated and truncated messages, new
// hash chains, and the gaps that the node has announced. A node's own files have none of these, so Verify does not.
func VerifyForwarded(dir fs.FS) ([]Result, error) {
	return verifyAll(dir, (*verification).forwardedLine)
}

// lineCheck checks the next line. e is nil if the line is not a valid entry.
type lineCheck func(v *verification, at Bad, line []byte, e *Entry)

func verifyAll(dir fs.FS, check lineCheck) ([]Result, error) {
	files, err := filesOf(dir)
	if err != nil {
		return nil, err
	}
	var out []Result
	for _, node := range slices.Sorted(maps.Keys(files)) {
		v := &verification{Result: Result{Node: node, Files: len(files[node])}}
		for _, name := range files[node] {
			if err := v.file(dir, name, check); err != nil {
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
	recent     []string // the hashes of the last forwarded lines, which the node may have sent again
}

func (v *verification) file(dir fs.FS, name string, check lineCheck) error {
	f, err := dir.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = read(f, func(number int, line []byte, e *Entry) {
		if v.Bad == nil { // nothing after the first bad line can be trusted
			check(v, Bad{File: name, Line: number}, line, e)
		}
	})
	return err
}

func (v *verification) line(at Bad, line []byte, e *Entry) {
	switch {
	case e == nil:
		if v.chain.cut == nil {
			v.cut = at
		}
		v.chain.addCut(line)
	case v.check(e):
		v.chain.add(line)
		v.whole = at
	}
}

func (v *verification) forwardedLine(at Bad, line []byte, e *Entry) {
	hash := hashOf(line)
	if e == nil || slices.Contains(v.recent, hash) { // if the invalid line replaces a valid one, the next line fails
		return
	}
	v.recent = append(v.recent[max(0, len(v.recent)-forward.MaxBatch):], hash)
	if e.Event == forward.GapEvent {
		if e.Lost == 0 {
			v.fail(at, "this gap has no lost lines, so no node has sent it")
			return
		}
		v.Gaps++
		v.Lost += e.Lost
		v.chain.previous, v.whole = e.Previous, at
		return
	}
	if e.Previous == "" && v.Lines > 0 {
		v.Restarts++
		v.chain.previous = ""
	}
	e.Cut = "" // a truncated line in the node's file is not forwarded
	v.line(at, line, e)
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
