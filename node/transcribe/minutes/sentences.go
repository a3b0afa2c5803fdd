package minutes

import (
	"regexp"
	"strings"

	"maille/node/transcribe/cues"
	"maille/node/transcribe/transcript"
)

// maxSentenceTokens cuts text without punctuation.
const maxSentenceTokens = 150

// sentence is by one speaker. A pause can spread it over several lines, which start between first and last.
type sentence struct {
	speaker, text string
	first, last   transcript.Seconds
}

var (
	sentenceEnd = regexp.MustCompile(`[.!?…]+(?: |$)`)
	abbreviated = regexp.MustCompile(`(?:^|\PL)(?:\p{Lu}|MM|Mr|Mrs|Ms|Dr)\. ?$`)
)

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
		from := 0
		for _, end := range sentenceEnd.FindAllStringIndex(l.Text, -1) {
			if !abbreviated.MatchString(l.Text[max(from, end[0]-len(" Mrs")):end[1]]) {
				add(l, l.Text[from:end[1]], true)
				from = end[1]
			}
		}
		add(l, l.Text[from:], false)
	}
	return all
}

// cutAfterVotes gives each vote a sentence of its own.
func cutAfterVotes(sentences []sentence, language *cues.Language) (cut []sentence) {
	for _, s := range sentences {
		for rest := s.text; rest != ""; {
			s.text, rest = language.CutAfterVote(rest)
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
