package webapi

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"maille/node/meet/names"
)

// The lengths that fit a tile and a page header, in characters.
const (
	NameLimit  = 60
	TitleLimit = 100
)

// OneLine collapses white space and drops control characters, including those that would reverse the text after a name.
func OneLine(text string) string {
	return strings.Join(strings.Fields(strings.Map(func(r rune) rune {
		if !unicode.IsSpace(r) && unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
			return -1
		}
		return r
	}, text)), " ")
}

// CleanText applies OneLine, and refuses a result of more than limit characters.
func CleanText(what, text string, limit int) (string, error) {
	if text = OneLine(text); utf8.RuneCountInString(text) > limit {
		return "", Invalid("the %s is longer than %d characters", what, limit)
	}
	return text, nil
}

// ReadNames reads a pasted list of people, and reports whether it has at most limit of them.
func ReadNames(list string, hints names.Hints, limit int) (names.List, bool) {
	return names.Read(list, hints, OneLine, NameLimit, limit)
}

// Truncate returns the first limit characters.
func Truncate(text string, limit int) string {
	runes := []rune(text)
	return string(runes[:min(len(runes), limit)])
}
