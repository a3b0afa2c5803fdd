package users

import (
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Query matches the texts that contain all of its words, in any order and without regard to case or accents.
type Query []string

// queryWordLimit is above the number of words in a title.
const queryWordLimit = 64

// NewQuery parses what an operator has typed.
func NewQuery(text string) Query {
	words := strings.Fields(fold(text))
	return words[:min(len(words), queryWordLimit)]
}

// Matches is true for an empty Query.
func (q Query) Matches(text string) bool {
	if len(q) == 0 {
		return true
	}
	text = fold(text)
	return !slices.ContainsFunc(q, func(word string) bool { return !strings.Contains(text, word) })
}

// plainLetters has the letters that Unicode does not decompose, and the apostrophe that word processors insert.
var plainLetters = strings.NewReplacer("œ", "oe", "æ", "ae", "ß", "ss", "ø", "o", "ł", "l", "đ", "d", "ı", "i", "’", "'")

func fold(text string) string {
	return plainLetters.Replace(strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII && unicode.Is(unicode.Mn, r) {
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFKD.String(text)))
}
