package engine

import (
	"math"
	"slices"
	"strings"
	"unicode/utf8"
)

// Canary has no timestamps, and its attention runs up to a second ahead of the audio. A word's time is therefore
// the mean of two estimates: its attention, stretched over the detected speech, and its share of that speech by its
// letters. Against a transducer's timestamps, the median error is 0.2 s, and the 90th percentile 0.5 s.

const (
	// wordLetters is what a word takes besides its letters.
	wordLetters = 3
	// A change of turn moves by up to this many seconds to reach the end of a sentence, and half as far for a comma.
	sentenceAttraction = 0.6
)

// timed returns the words with their estimated times. Without speech, as in format 1, the times are already exact.
func timed(words []word, speech []span) []word {
	if len(words) == 0 || len(speech) == 0 {
		return words
	}
	letters := []float64{0}
	for i, w := range words {
		letters = append(letters, letters[i]+float64(utf8.RuneCountInString(w.Word)+wordLetters))
	}
	attended, spoken := span{words[0].Start, words[len(words)-1].End}, span{speech[0].Start, speech[len(speech)-1].End}
	estimate := func(attention float64, boundary int) float64 {
		byLetters := timeAt(speech, letters[boundary]/letters[len(words)])
		if attended.length() <= 0 {
			return byLetters
		}
		return (byLetters + spoken.Start + (attention-attended.Start)/attended.length()*spoken.length()) / 2
	}
	words = slices.Clone(words)
	for i, w := range words {
		words[i].span = span{estimate(w.Start, i), estimate(w.End, i+1)}
	}
	return words
}

// timeAt returns when a share of the speech has passed.
func timeAt(speech []span, share float64) float64 {
	var rest float64
	for _, s := range speech {
		rest += share * s.length()
	}
	for _, s := range speech {
		if rest <= s.length() {
			return s.Start + rest
		}
		rest -= s.length()
	}
	return speech[len(speech)-1].End
}

// boundary returns the time between the first n words and the others.
func boundary(words []word, n int) float64 {
	switch n {
	case 0:
		return words[0].Start
	case len(words):
		return words[n-1].End
	}
	return (words[n-1].End + words[n].Start) / 2
}

// wordsBefore returns how many words precede a change of turn. There must be a word.
func wordsBefore(words []word, at float64) int {
	return cheapest(len(words), func(n int) float64 {
		cost := math.Abs(boundary(words, n) - at)
		if n == 0 || n == len(words) {
			return cost - sentenceAttraction/2
		}
		switch last, _ := utf8.DecodeLastRuneInString(words[n-1].Word); {
		case strings.ContainsRune(sentenceEnds, last):
			return cost - sentenceAttraction
		case last == ',':
			return cost - sentenceAttraction/2
		}
		return cost
	})
}

// cheapest returns the number from 0 to limit with the lowest cost.
func cheapest(limit int, cost func(int) float64) (best int) {
	for n := range limit + 1 {
		if cost(n) < cost(best) {
			best = n
		}
	}
	return best
}
