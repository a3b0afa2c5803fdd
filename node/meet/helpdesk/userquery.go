package helpdesk

import (
	"slices"
	"strings"

	"maille/node/meet/names"
)

// userQuery matches the texts that contain all of its words, in any order and without regard to case or accents.
type userQuery []string

// queryWordLimit is above the number of words in a title.
const queryWordLimit = 64

// newUserQuery parses what an operator has typed.
func newUserQuery(text string) userQuery {
	words := strings.Fields(names.Fold(text))
	return words[:min(len(words), queryWordLimit)]
}

// Matches is true for an empty query.
func (q userQuery) Matches(text string) bool {
	if len(q) == 0 {
		return true
	}
	text = names.Fold(text)
	return !slices.ContainsFunc(q, func(word string) bool { return !strings.Contains(text, word) })
}
