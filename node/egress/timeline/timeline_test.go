package timeline

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

const s = time.Second

func TestMissing(t *testing.T) {
	start := time.Unix(1000, 0)
	first := File{start, 30 * s, Spans{{10 * s, 20 * s}}}
	for _, tc := range []struct {
		name  string
		files []File
		want  string
	}{
		{"no file", nil, "1m0s at 0s"},
		{"a gap and an early end", []File{first}, "10s at 10s, 30s at 30s"},
		{"between two files", []File{first, {start.Add(33 * s), 27 * s, nil}}, "10s at 10s, 3s at 30s"},
		{"another file fills the gap", []File{first, {start.Add(12 * s), 48 * s, nil}}, "2s at 10s"},
		{"shorter than MinGap", []File{{start.Add(s / 2), 59 * s, nil}}, ""},
		{"a file outlasts the recording", []File{{start, 90 * s, Spans{{70 * s, 80 * s}}}}, ""},
	} {
		if got := Missing(tc.files, start, start.Add(60*s)).String(); got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestLongest(t *testing.T) {
	if got := (Spans{{0, 2 * s}, {3 * s, 4 * s}, {5 * s, 9 * s}}).Longest(2).String(); got != "2s at 0s, 4s at 5s" {
		t.Errorf("got %s", got)
	}
}

// Spans are compared with a bitmap. They have even ends, so each odd time is either inside or outside.
func TestSpansAgreeWithABitmap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all Spans
		var inside [120]bool
		for range rapid.IntRange(0, 8).Draw(t, "spans") {
			from := 2 * rapid.IntRange(0, 49).Draw(t, "from")
			to := from + 2*rapid.IntRange(1, 10).Draw(t, "length")
			all.Add(Span{time.Duration(from), time.Duration(to)}, 0)
			for at := from; at < to; at++ {
				inside[at] = true
			}
		}
		rest := all.Complement(Span{0, time.Duration(len(inside))})
		for at := time.Duration(1); int(at) < len(inside); at += 2 {
			if all.Contains(at) != inside[at] || rest.Contains(at) == inside[at] {
				t.Fatalf("%d in %#v", at, all)
			}
		}
		if all.Total()+rest.Total() != time.Duration(len(inside)) {
			t.Fatalf("%#v overlaps", all)
		}
	})
}
