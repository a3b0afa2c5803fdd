package drafting

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// The API does not expose the tokenizer, so sizes are estimated generously, in units of one ASCII letter.
const unitsPerToken = 3

func units(r rune) int {
	switch {
	case r == ' ', r < utf8.RuneSelf && unicode.IsLetter(r):
		return 1
	case utf8.RuneLen(r) <= 2: // digits, punctuation and most other alphabets
		return unitsPerToken
	}
	return 2 * unitsPerToken
}

func countTokens(s string) (n int) {
	for _, r := range s {
		n += units(r)
	}
	return n / unitsPerToken
}

// splitTokens cuts s after at most limit tokens: between lines if possible, or else between words.
func splitTokens(s string, limit int) (head, rest string) {
	room := limit * unitsPerToken
	for i, r := range s {
		if room -= units(r); room >= 0 {
			continue
		}
		for _, separator := range []byte{'\n', ' '} {
			if at := strings.LastIndexByte(s[:i+1], separator); at > 0 {
				return s[:at], s[at+1:]
			}
		}
		return s[:i], s[i:]
	}
	return s, ""
}
