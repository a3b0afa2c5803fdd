package document

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file keeps names, recognised speech and model output from being interpreted as anything but text.

// Line returns s as one line of valid UTF-8 of at most maxBytes, with single spaces, and without control characters or
// bidirectional overrides.
func Line(s string, maxBytes int) string {
	s = strings.Map(func(r rune) rune {
		if !unicode.IsSpace(r) && (r == utf8.RuneError || unicode.In(r, unicode.Cc, unicode.Bidi_Control)) {
			return -1
		}
		return r
	}, s)
	s = strings.Join(strings.Fields(s), " ")
	if len(s) > maxBytes {
		s = strings.TrimSpace(strings.ToValidUTF8(s[:maxBytes], ""))
	}
	return s
}

// Lines is like Line for each line of s, without a limit. It drops the empty ones.
func Lines(s string) string {
	var lines []string
	for line := range strings.Lines(s) {
		if text := Line(line, len(line)); text != "" {
			lines = append(lines, text)
		}
	}
	return strings.Join(lines, "\n")
}

// markup matches text whose last character needs a backslash: inline syntax, the start of a list or a rule, and what
// GitHub Flavored Markdown turns into a link.
var markup = regexp.MustCompile("[\\\\`*_\\[\\]<>&#|~$@{]" + `|^[-+=]|^\d+[.)]|:/|(?i:www)\.`)

// EscapeMarkdown returns s as one line that a Markdown renderer shows literally.
func EscapeMarkdown(s string) string {
	return markup.ReplaceAllStringFunc(Line(s, len(s)), func(m string) string {
		return m[:len(m)-1] + `\` + m[len(m)-1:]
	})
}
