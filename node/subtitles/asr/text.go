package asr

import (
	"regexp"
	"strings"
	"time"
	"unicode"

	"maille/node/document"
)

const (
	// maxTextSize limits the text of an utterance, in bytes. Fast speech fills a third of it in any script.
	maxTextSize = 2000
	// maxLabelSize limits a speaker label, in bytes. Servers use labels such as "A" and "SPEAKER_00".
	maxLabelSize = 64
	// maxTurns limits the speaker turns of an utterance to about two a second.
	maxTurns = 32
)

// Whisper learned from subtitles, and describes sounds as they do: [BLANK_AUDIO], (applause), *rires*. Parentheses and
// asterisks within a sentence are kept, because they may have been spoken.
var (
	annotation = regexp.MustCompile(`\[[^\]]*\]|<\|[^|]*\|>|[♪♫]|>>`)
	aside      = regexp.MustCompile(`(^|[.!?…。])(?:\s*(?:\([^)]*\)|（[^）]*）|\*[^*]*\*))+`)
)

// spokenText returns up to maxBytes of s without annotations and inventions, or "" if no word remains.
func spokenText(s string, maxBytes int) string {
	s = annotation.ReplaceAllString(document.Line(s, 2*maxTextSize), " ")
	s = document.Line(withoutInventions(aside.ReplaceAllString(s, "$1 ")), maxBytes)
	if !strings.ContainsFunc(s, func(r rune) bool { return unicode.In(r, unicode.Letter, unicode.Number) }) {
		return ""
	}
	return s
}

// Spoken applies spokenText to the segments of an utterance, and removes those without words, except for gaps.
func Spoken(segments []Segment) (out []Segment) {
	room := maxTextSize
	for _, s := range segments {
		s.Text = spokenText(s.Text, max(0, room))
		if s.Text != "" || s.Missing {
			out, room = append(out, s), room-len(s.Text)-len(" ")
		}
	}
	return out
}

// offset converts a server's time in seconds to one between from and to.
func offset(seconds float64, from, to time.Duration) time.Duration {
	return max(from, min(time.Duration(min(seconds, to.Seconds()+1)*float64(time.Second)), to))
}
