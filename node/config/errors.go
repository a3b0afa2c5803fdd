package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Error describes one problem in the configuration.
type Error struct {
	// Origin is the source of the setting: "maille.yaml:12", "MAILLE_REGION" or "--region". It
	// is empty if the setting is missing.
	Origin string
	// Text describes the problem and gives a valid example.
	Text string
	// Line is the offending line of the file, with secrets removed. It may be empty.
	Line string

	cause error // nil, or ErrDropped
}

// Unwrap returns ErrDropped if the problem is that a setting would be ignored.
func (e *Error) Unwrap() error { return e.cause }

// invisible lists blank and zero-width characters. They typically come from text pasted from web pages and word
// processors.
var invisible = []struct{ char, looksLike, name string }{
	{"\u00a0", " ", "a no-break space"},
	{"\u202f", " ", "a narrow no-break space"},
	{"\u200b", "", "a zero-width space"},
	{"\ufeff", "", "a byte order mark"},
}

func (e *Error) Error() string {
	s := e.Text
	for _, c := range invisible {
		if quoted := strings.Trim(strconv.Quote(c.char), `"`); strings.Contains(s, quoted) {
			s += fmt.Sprintf(" (%s is %s; retype that part of the line)", quoted, c.name)
		}
	}
	if e.Origin != "" {
		s = e.Origin + ": " + s
	}
	if e.Line != "" {
		s += "\n    " + e.Line
	}
	return s
}

// nearest returns the name with the smallest edit distance to s, if at most half of the characters of s differ. A
// section's name does not count, because all candidates share it.
func nearest(s string, names []string) (string, bool) {
	best, at := "", len(s[strings.LastIndexByte(s, '.')+1:])/2+1
	for _, n := range slices.Sorted(slices.Values(names)) {
		if d := distance(strings.ToLower(s), strings.ToLower(n)); d < at {
			best, at = n, d
		}
	}
	return best, best != ""
}

// distance returns the optimal string alignment distance between a and b: the number of insertions, deletions,
// substitutions and adjacent transpositions that turn one into the other.
func distance(a, b string) int {
	var last, prev, cur []int
	for i := range len(a) + 1 {
		last, prev, cur = prev, cur, make([]int, len(b)+1)
		for j := range cur {
			switch {
			case i == 0:
				cur[j] = j
			case j == 0:
				cur[j] = i
			default:
				same := 0
				if a[i-1] != b[j-1] {
					same = 1
				}
				cur[j] = min(prev[j]+1, cur[j-1]+1, prev[j-1]+same)
				if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
					cur[j] = min(cur[j], last[j-2]+1)
				}
			}
		}
	}
	return cur[len(b)]
}

func didYouMean(s string, names []string) string {
	if n, ok := nearest(s, names); ok {
		return `; did you mean "` + n + `"?`
	}
	return "; expected one of " + strings.Join(names, ", ")
}
