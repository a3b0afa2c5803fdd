package grounding

import (
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// word is a run of letters, or a figure.
type word struct {
	// key is in lower case and has no accents.
	key string
	// start and end are byte offsets in the text.
	start, end int
	// afterStop means that it starts the text, a sentence or a clause after a colon.
	afterStop bool
	// afterPause means that any punctuation precedes it, so that it does not continue a number.
	afterPause bool
}

// wordPattern keeps the groups of a figure together, as in "15 000", "1.200,50" and "15/03/2027". Scripts without
// spaces have a word for each character.
var wordPattern = regexp.MustCompile(`\d{4}-\d\d-\d\d|\d\d?/\d\d?(?:/\d{2,4})?\b|` +
	`\d{1,3}(?:[\p{Zs}']\d{3}\b)+(?:[.,]\d+)?|\d+(?:[.,]\d+)*|[\p{Han}\p{Hiragana}\p{Katakana}]|[\pL\pM]+`)

func wordsOf(text string) (words []word) {
	previous := 0
	for _, at := range wordPattern.FindAllStringIndex(text, -1) {
		gap := text[previous:at[0]]
		stop := previous == 0 || strings.ContainsAny(gap, `.!?:…«“"`)
		words = append(words, word{
			key: fold(text[at[0]:at[1]]), start: at[0], end: at[1],
			afterStop: stop, afterPause: stop || strings.ContainsAny(gap, ",;()"),
		})
		previous = at[1]
	}
	return words
}

func fold(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Mn, unicode.Zs) || r == '\'' {
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFKD.String(s))
}

// Keys returns the words of a text in lower case and without accents.
func Keys(text string) (keys []string) {
	for _, w := range wordsOf(text) {
		keys = append(keys, w.key)
	}
	return keys
}
