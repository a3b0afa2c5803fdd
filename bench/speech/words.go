package main

import (
	"strings"
	"time"
	"unicode"
)

// spellDigits makes "7" and "seven" the same word. The French sentences contain no digits.
var spellDigits = strings.NewReplacer("0", " zero ", "1", " one ", "2", " two ", "3", " three ", "4", " four ", "5", " five ", "6", " six ", "7", " seven ", "8", " eight ", "9", " nine ")

func words(text string) []string {
	return strings.FieldsFunc(spellDigits.Replace(strings.ToLower(text)), func(r rune) bool { return !unicode.IsLetter(r) })
}

// timedText has a time for each word, counted from the start of a clip.
type timedText struct {
	words []string
	times []time.Duration
}

func (t *timedText) add(text string, at time.Duration) {
	for _, word := range words(text) {
		t.words, t.times = append(t.words, word), append(t.times, at)
	}
}

func editDistance(a, b []string) int {
	distance, _ := align(a, b)
	return distance
}

// align returns the number of substitutions, insertions and deletions that turn a into b, and the indexes in a and b of
// the words that stay.
func align(a, b []string) (distance int, matches map[[2]int]bool) {
	cost := make([][]int, len(a)+1)
	for i := range cost {
		cost[i] = make([]int, len(b)+1)
		for j := range cost[i] {
			switch {
			case i == 0 || j == 0:
				cost[i][j] = i + j
			case a[i-1] == b[j-1]:
				cost[i][j] = cost[i-1][j-1]
			default:
				cost[i][j] = 1 + min(cost[i-1][j-1], cost[i-1][j], cost[i][j-1])
			}
		}
	}
	matches = make(map[[2]int]bool)
	for i, j := len(a), len(b); i > 0 && j > 0; {
		switch {
		case a[i-1] == b[j-1]:
			i, j = i-1, j-1
			matches[[2]int{i, j}] = true
		case cost[i][j] > cost[i-1][j-1]:
			i, j = i-1, j-1
		case cost[i][j] > cost[i-1][j]:
			i--
		default:
			j--
		}
	}
	return cost[len(a)][len(b)], matches
}
