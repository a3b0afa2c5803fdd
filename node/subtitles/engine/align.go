package engine

import (
	"math"
	"slices"
)

// match holds the indices of the same word in two texts.
type match struct{ own, other int }

// maxTimeError is the distance in seconds from which equal words of two texts are not the same spoken word.
const maxTimeError = 10

// align returns the words that two texts of the same audio have in common, in order. Among repetitions, it prefers
// those that are close in time.
func align(own, other []word) (matches []match) {
	best := make([][]float64, len(own)+1) // the score of own[i:] and other[j:]
	for i := len(own); i >= 0; i-- {
		best[i] = make([]float64, len(other)+1)
		for j := len(other) - 1; j >= 0 && i < len(own); j-- {
			best[i][j] = max(best[i+1][j], best[i][j+1])
			if own[i].resembles(other[j]) {
				best[i][j] = max(best[i][j], best[i+1][j+1]+1-math.Abs(own[i].middle()-other[j].middle())/maxTimeError)
			}
		}
	}
	for i, j := 0, 0; i < len(own) && j < len(other); {
		switch best[i][j] {
		case best[i+1][j]:
			i++
		case best[i][j+1]:
			j++
		default:
			matches, i, j = append(matches, match{i, j}), i+1, j+1
		}
	}
	return matches
}

// retimed returns the words with the times of another text. Those that differ share the time of the words in their
// place, or else the time between their neighbours.
func retimed(words, other []word) []word {
	matches := align(words, other)
	words = slices.Clone(words)
	var from match
	for _, to := range append(matches, match{len(words), len(other)}) {
		free := span{0, math.Inf(1)}
		if from.own > 0 {
			free.Start = words[from.own-1].End
		}
		if to.own < len(words) {
			words[to.own].span, free.End = other[to.other].span, other[to.other].Start
		}
		place(words[from.own:to.own], other[from.other:to.other], free)
		from = match{to.own + 1, to.other + 1}
	}
	return words
}

// place sets the times of words that another text lacks. They keep their own estimates, within the free time, unless
// that text has about as many words instead.
func place(words, instead []word, free span) {
	similar := len(words) <= 2*len(instead) && len(instead) <= 2*len(words)
	for i, w := range words {
		if similar {
			first, last := i*len(instead)/len(words), ((i+1)*len(instead)-1)/len(words)
			w.span = span{instead[first].Start, instead[last].End}
		}
		words[i].span = span{min(max(w.Start, free.Start), free.End), min(max(w.End, free.Start), free.End)}
	}
}
