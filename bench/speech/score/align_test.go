package score

import (
	"slices"
	"strings"
	"testing"
)

// timed gives the i-th word the time start+i.
func timed(text string, start float64) (t Timed) {
	for i, word := range strings.Fields(text) {
		t.Add([]string{word}, start+float64(i))
	}
	return t
}

func TestErrorsOfEachReference(t *testing.T) {
	references := [][]string{{"a", "b", "c"}, {"d", "e", "f"}}
	for _, c := range []struct {
		text      string
		continues bool
		want      []int
	}{
		{"a b c d e f", false, []int{0, 0}},
		{"", false, []int{3, 3}},
		{"x x a b c d f", false, []int{2, 1}},
		{"a x c d e f x x", false, []int{1, 2}},
		{"a x c d e f x x", true, []int{1, 0}},
		{"a b c x x x x x x x x d e f", true, []int{0, 3}},
	} {
		if got := Errors(references, strings.Fields(c.text), c.continues); !slices.Equal(got, c.want) {
			t.Errorf("%q, continues %v: errors %v, want %v", c.text, c.continues, got, c.want)
		}
	}
}

func TestLatenciesSkipLoneMatches(t *testing.T) {
	got := Latencies(timed("a b c the d e f", 0), timed("a b x x the x e f", 10))
	if want := []float64{10, 10, 11, 11}; !slices.Equal(got, want) {
		t.Errorf("latencies %v, want %v", got, want)
	}
}

func TestLostRuns(t *testing.T) {
	const shown = "a b c d e f g h i j"
	for _, c := range []struct {
		name, shown, transcript string
		gaps                    []Span
		want                    string
	}{
		{"the same", shown, shown, nil, ""},
		{"four words", shown, "a b g h i j", nil, ""},
		{"five words", shown, "a b h i j", nil, "c d e f g"},
		{"the start", shown, "f g h i j", nil, "a b c d e"},
		{"the end", shown, "a b c", nil, "d e f g h i j"},
		{"everything", shown, "", nil, shown},
		{"a lone match does not divide a run", shown, "a b e i j", nil, "c d e f g h"},
		{"other words", shown, "a b v w x y z h i j", nil, ""},
		{"a stutter", "a b x x x x x x c d", "a b c d", nil, ""},
		{"a gap there", shown, "a b h i j", []Span{{1.2, 1.8}}, ""},
		{"a gap elsewhere", shown, "a b h i j", []Span{{3.2, 3.8}}, "c d e f g"},
	} {
		var got []string
		for _, run := range LostRuns(strings.Fields(c.shown), timed(c.transcript, 0), c.gaps) {
			got = append(got, strings.Join(run.Words, " "))
		}
		if strings.Join(got, "|") != c.want {
			t.Errorf("%s: lost %q, want %q", c.name, got, c.want)
		}
	}
}
