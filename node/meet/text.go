package meet

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// The lengths that fit a tile and a page header, in characters.
const (
	nameLimit  = 60
	titleLimit = 100
)

// oneLine collapses white space and drops control characters, including those that would reverse the text after a name.
func oneLine(text string) string {
	return strings.Join(strings.Fields(strings.Map(func(r rune) rune {
		if !unicode.IsSpace(r) && unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
			return -1
		}
		return r
	}, text)), " ")
}

func cleanText(what, text string, limit int) (string, error) {
	if text = oneLine(text); utf8.RuneCountInString(text) > limit {
		return "", invalid("the %s is longer than %d characters", what, limit)
	}
	return text, nil
}

func truncate(text string, limit int) string {
	runes := []rune(text)
	return string(runes[:min(len(runes), limit)])
}

// markGuest puts the mark in the name itself, which is all that recordings, transcripts and other clients show.
func markGuest(name, language string) string {
	if language == "fr" {
		return name + " (invité)"
	}
	return name + " (guest)"
}
