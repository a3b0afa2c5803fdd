package drafting

import (
	"regexp"
	"slices"
	"strings"

	"maille/node/minutes/grounding"
)

// stems returns the starts of a text's longer words, so that "commande" matches "commander" and articles match nothing.
func stems(text string) map[string]bool {
	const minLength, stemLength = 4, 5
	found := make(map[string]bool)
	for _, key := range grounding.Keys(text) {
		if letters := []rune(key); len(letters) >= minLength {
			found[string(letters[:min(len(letters), stemLength)])] = true
		}
	}
	return found
}

func shared(a, b map[string]bool) (count int) {
	for stem := range a {
		if b[stem] {
			count++
		}
	}
	return count
}

// passageFor returns where the passage for a text starts: at the last of the sentences that have most of its words, and
// at the latest at cue. supported means that the sentences have a third of those words.
func passageFor(text string, sentences []sentence, cue int) (start int, supported bool) {
	want, most := stems(text), 0
	start = cue
	for i, s := range slices.Backward(sentences) {
		if count := shared(want, stems(s.text)); count > most {
			start, most = min(i, cue), count
		}
	}
	return start, len(want) > 0 && 3*shared(want, stems(dialogue(sentences))) >= len(want)
}

var amount = regexp.MustCompile(
	`[€$£] ?\d(?:[\d.,]*\d)?|\d(?:[\d.,\p{Zs}]*\d)? ?(?:€|euros?\b|dollars?\b|pounds?\b)`)

// withAmount completes a subject without a figure, if the sentence that names it has exactly one amount of money. A
// small model that keeps its answer short often omits that.
func withAmount(subject, sentence string) string {
	amounts := amount.FindAllString(sentence, 2)
	if len(amounts) != 1 || strings.ContainsAny(subject, "0123456789") || strings.Contains(subject, "euro") {
		return subject
	}
	return strings.TrimSuffix(subject, ".") + " (" + amounts[0] + ")"
}

// mentions reports whether a name is that of a speaker, or was said.
func mentions(sentences []sentence, name string) bool {
	return shared(stems(name), stems(dialogue(sentences))) > 0 ||
		slices.ContainsFunc(sentences, func(s sentence) bool { return strings.EqualFold(s.speaker, name) })
}

// namedBy returns the earlier decision that has most words in common with a sentence, or nil if none stands out.
func namedBy(said string, earlier []*outcome) (named *outcome) {
	const minShared = 2
	words, most := stems(said), minShared-1
	for _, o := range earlier {
		if count := shared(words, stems(o.written)); !o.action && o.replacedBy == nil && count > most {
			named, most = o, count
		}
	}
	return named
}
