package helpdesk

import (
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// userQuery matches the texts that contain all of its words, in any order and without regard to case or accents.
type userQuery []string

// queryWordLimit is above the number of words in a title.
const queryWordLimit = 64

// newUserQuery parses what an operator has typed.
func newUserQuery(text string) userQuery {
	words := strings.Fields(foldText(text))
	return words[:min(len(words), queryWordLimit)]
}

// Matches is true for an empty query.
func (q userQuery) Matches(text string) bool {
	if len(q) == 0 {
		return true
	}
	text = foldText(text)
	return !slices.ContainsFunc(q, func(word string) bool { return !strings.Contains(text, word) })
}

// plainLetters has the letters that Unicode does not decompose, and the apostrophe that word processors insert.
var plainLetters = strings.NewReplacer("œ", "oe", "æ", "ae", "ß", "ss", "ø", "o", "ł", "l", "đ", "d", "ı", "i", "’", "'")

func foldText(text string) string {
	return plainLetters.Replace(strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII && unicode.Is(unicode.Mn, r) {
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFKD.String(text)))
}
