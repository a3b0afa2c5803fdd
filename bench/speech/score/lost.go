package score

import (
	"math"
	"slices"
)

// LostRunSize is the number of words from which an omission is a lost sentence, and not a different spelling or a
// false start that was left out.
const LostRunSize = 5

// Span is a period of a recording.
type Span struct{ Start, End float64 }

func (s Span) overlaps(other Span) bool { return s.Start < other.End && other.Start < s.End }

// LostRun is a passage of a text for which a transcript has at least LostRunSize fewer words.
type LostRun struct {
	Words, Instead []string
	After          float64 // the time of the transcript's last word before it, or 0
}

// LostRuns returns the passages of a text that a transcript lacks without marking a gap there. A word that is
// repeated immediately counts once.
func LostRuns(text []string, transcript Timed, gaps []Span) (runs []LostRun) {
	last := Match{-1, -1}
	for _, next := range append(Anchors(text, transcript.Words), Match{len(text), len(transcript.Words)}) {
		run := LostRun{Words: text[last.A+1 : next.A], Instead: transcript.Words[last.B+1 : next.B]}
		end := math.Inf(1)
		if last.B >= 0 {
			run.After = transcript.Times[last.B]
		}
		if next.B < len(transcript.Times) {
			end = transcript.Times[next.B]
		}
		lost := len(slices.Compact(slices.Clone(run.Words))) - len(run.Instead)
		if lost >= LostRunSize && !slices.ContainsFunc(gaps, Span{run.After, end}.overlaps) {
			runs = append(runs, run)
		}
		last = next
	}
	return runs
}
