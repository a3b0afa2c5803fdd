package drafting

import (
	"regexp"
	"strings"

	"maille/node/minutes/cues"
	"maille/node/minutes/grounding"
	"maille/node/transcripts/transcript"
)

// maxSentenceTokens cuts text without punctuation.
const maxSentenceTokens = 150

// sentence is by one speaker. A pause can spread it over several lines, which start between first and last.
type sentence struct {
	speaker, text string
	first, last   transcript.Seconds
}

var (
	sentenceEnd = regexp.MustCompile(`[.!?…]+(?: ?[»”]|")?(?: |$)`)
	abbreviated = regexp.MustCompile(`(?:^|\PL)(?:\p{Lu}|MM|Mr|Mrs|Ms|Dr)\. ?$`)
)

// splitSentences ends with what follows the last full stop, which is often empty.
func splitSentences(text string) (texts []string) {
	from := 0
	for _, end := range sentenceEnd.FindAllStringIndex(text, -1) {
		if !abbreviated.MatchString(text[max(from, end[0]-len(" Mrs")):end[1]]) {
			texts, from = append(texts, text[from:end[1]]), end[1]
		}
	}
	return append(texts, text[from:])
}

func sentencesOf(lines []Line) (all []sentence) {
	open := false // the last sentence has not ended
	add := func(l Line, text string, ends bool) {
		for text = strings.TrimSpace(text); text != ""; {
			var head string
			head, text = splitTokens(text, maxSentenceTokens)
			n := len(all) - 1
			if open && all[n].speaker == l.Speaker && countTokens(all[n].text+head) <= maxSentenceTokens {
				all[n].text, all[n].last = all[n].text+" "+head, l.Start
			} else {
				all = append(all, sentence{l.Speaker, head, l.Start, l.Start})
			}
			open = !ends
		}
	}
	for _, l := range lines {
		texts := splitSentences(l.Text)
		for i, text := range texts {
			add(l, text, i < len(texts)-1)
		}
	}
	return all
}

// prepare returns the sentences in a language that package cues knows, with one of its own for each vote.
func prepare(lines []Line, language string) (cut []sentence) {
	for _, s := range sentencesOf(lines) {
		for rest := s.text; rest != ""; {
			s.text, rest = cues.For(language).CutAfterVote(rest)
			s.text = grounding.WithDigits(s.text, language)
			cut = append(cut, s)
		}
	}
	return cut
}

// dialogue has a line for each turn.
func dialogue(sentences []sentence) string {
	var b strings.Builder
	for i, s := range sentences {
		if i == 0 || s.speaker != sentences[i-1].speaker {
			b.WriteString("\n" + s.speaker + ":")
		}
		b.WriteString(" " + s.text)
	}
	return strings.TrimPrefix(b.String(), "\n")
}

func textsOf(sentences []sentence) (texts, speakers []string) {
	for _, s := range sentences {
		texts, speakers = append(texts, s.text), append(speakers, s.speaker)
	}
	return texts, speakers
}
