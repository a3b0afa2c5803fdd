package main

import (
	"math"
	"slices"
)

// lostRunSize is the number of words from which an omission is a lost sentence, and not a different spelling or a
// false start that was left out.
const lostRunSize = 5

// timeSpan is a period of a recording.
type timeSpan struct{ Start, End float64 }

func (s timeSpan) overlaps(other timeSpan) bool { return s.Start < other.End && other.Start < s.End }

// lostRun is a passage of a text for which a transcript has at least lostRunSize fewer words.
type lostRun struct {
	Words, Instead []string
	After          float64 // the time of the transcript's last word before it, or 0
}

// findLostRuns returns the passages of a text that a transcript lacks without marking a gap there. A word that is
// repeated immediately counts once.
func findLostRuns(text []string, transcript timedWord, gaps []timeSpan) (runs []lostRun) {
	last := wordMatch{-1, -1}
	for _, next := range append(anchorWords(text, transcript.Words), wordMatch{len(text), len(transcript.Words)}) {
		run := lostRun{Words: text[last.A+1 : next.A], Instead: transcript.Words[last.B+1 : next.B]}
		end := math.Inf(1)
		if last.B >= 0 {
			run.After = transcript.Times[last.B]
		}
		if next.B < len(transcript.Times) {
			end = transcript.Times[next.B]
		}
		lost := len(slices.Compact(slices.Clone(run.Words))) - len(run.Instead)
		if lost >= lostRunSize && !slices.ContainsFunc(gaps, timeSpan{run.After, end}.overlaps) {
			runs = append(runs, run)
		}
		last = next
	}
	return runs
}
