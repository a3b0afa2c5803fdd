package names

import (
	"slices"
	"strings"
)

// Query matches the texts that contain all of its words, in any order and without regard to case or accents.
type Query []string

// queryWordLimit is above the number of words in a title.
const queryWordLimit = 64

// NewQuery parses what an operator has typed.
func NewQuery(text string) Query {
	words := strings.Fields(Fold(text))
	return words[:min(len(words), queryWordLimit)]
}

// Matches is true for an empty query.
func (q Query) Matches(text string) bool {
	if len(q) == 0 {
		return true
	}
	text = Fold(text)
	return !slices.ContainsFunc(q, func(word string) bool { return !strings.Contains(text, word) })
}
