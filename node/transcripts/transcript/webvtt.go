package transcript

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"maille/node/document"
)

// The usual limits of broadcast subtitles.
const (
	cueLines               = 2
	cueLineLength          = 42 // characters
	maxCueDuration Seconds = 7
	// minCueDuration keeps a cue readable. A gap has no duration if its node failed while the participant was speaking.
	minCueDuration Seconds = 1
)

type cue struct {
	start, end  Seconds
	voice, text string
}

var cueEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// WebVTT omits what was said before the recording started, because the format has no negative times.
func (d *Document) WebVTT() []byte {
	var cues []cue
	b, words := bytes.NewBufferString("WEBVTT\n"), d.wording()
	for _, s := range d.Segments {
		if s.End >= 0 {
			cues = append(cues, s.cues(words.textOf(s))...)
		}
	}
	slices.SortStableFunc(cues, func(a, b cue) int { return cmp.Compare(a.start, b.start) })
	timestamp := func(s Seconds) string { return fmt.Sprintf("%s.%03d", s.Clock(), s.milliseconds()%1000) }
	for _, c := range cues {
		fmt.Fprintf(b, "\n%s --> %s\n<v %s>%s\n", timestamp(c.start), timestamp(c.end), cueEscaper.Replace(c.voice), cueEscaper.Replace(c.text))
	}
	if d.Truncated {
		fmt.Fprintf(b, "\nNOTE %s\n", words.truncated)
	}
	return b.Bytes()
}

// cues divides a segment's time in proportion to its text. The first cue repeats the voice as text, which players would not
// show otherwise.
func (s Segment) cues(text string) (cues []cue) {
	voice, start := document.Line(s.Label(), maxLineSize), max(s.Start, 0)
	lines := wrap(voice + ": " + document.Line(text, maxLineSize))
	perByte := (s.End - start) / Seconds(len(strings.Join(lines, "")))
	for part := range slices.Chunk(lines, cueLines) {
		share := max(perByte*Seconds(len(strings.Join(part, ""))), minCueDuration)
		cues = append(cues, cue{start, start + min(share, maxCueDuration), voice, strings.Join(part, "\n")})
		start += share
	}
	return cues
}

// wrap breaks lines between words if it can, and never before French punctuation.
func wrap(text string) (lines []string) {
	rest := []rune(strings.TrimSpace(text))
	for len(rest) > cueLineLength {
		end := cueLineLength
		for end > 0 && (rest[end] != ' ' || strings.ContainsRune("?!:;»", rest[end+1])) {
			end--
		}
		end = cmp.Or(end, cueLineLength)
		lines, rest = append(lines, strings.TrimSpace(string(rest[:end]))), rest[end:]
		if rest[0] == ' ' {
			rest = rest[1:]
		}
	}
	return append(lines, string(rest))
}
