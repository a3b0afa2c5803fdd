// Package score compares what a speech engine wrote with what was said: words, language, times and speakers. It does no
// I/O. Times are in seconds.
package score

import (
	"regexp"
	"slices"
	"strings"
)

// fillers are hesitations and interjections that have no agreed spelling, and that a transcript may omit.
var fillers = map[string][]string{
	"fr": strings.Fields("euh heu euhm uh um hum hm hmm mh mhm mm mmh mmm ben bah beh bè hein ah oh eh"),
	"en": strings.Fields("uh um uhm er erm huh hm hmm mh mhm mm mmm ah oh"),
	"de": strings.Fields("äh ähm öh hm hmm mh mhm ah oh"),
}

// elisions gives the full form of a French word that ends in an apostrophe. "l'" has two, and is left alone.
var elisions = map[string]string{
	"c'": "ce", "d'": "de", "j'": "je", "m'": "me", "n'": "ne", "s'": "se", "t'": "te", "qu'": "que",
	"jusqu'": "jusque", "lorsqu'": "lorsque", "puisqu'": "puisque",
}

// variants gives one spelling to words that sound the same.
var variants = map[string]map[string]string{
	"fr": {"okay": "ok", "vingts": "vingt", "cents": "cent", "millions": "million"},
	"en": {"okay": "ok", "mr": "mister", "dr": "doctor"},
}

var (
	typography   = strings.NewReplacer("’", "'", "œ", "oe", "ß", "ss", "et cetera", "etc", "etcetera", "etc")
	contractions = strings.NewReplacer("can't", "can not", "cannot", "can not", "won't", "will not", "n't", " not",
		"'m", " am", "'re", " are", "'ll", " will", "'ve", " have", "gonna", "going to", "wanna", "want to")
	// Transcribers end a truncated word with a hyphen.
	truncatedWord = regexp.MustCompile(`\pL+-(\s|$)`)
	// In speech, "t'" is also the subject "tu".
	elidedTu = regexp.MustCompile(`(^|\P{L})t' ?(as|es|avais|étais|auras|aurais)\b`)
	token    = regexp.MustCompile(`[\pL\pM]+'?|\d+`)
)

// Words returns the words that count in a word error rate. It drops case, punctuation, fillers and truncated words,
// splits at hyphens and apostrophes, restores elided vowels, and spells out French and English numbers.
func Words(language, text string) (words []string) {
	text = truncatedWord.ReplaceAllString(typography.Replace(strings.ToLower(text)), " ")
	switch language {
	case "fr":
		text = spellFrenchNumbers(elidedTu.ReplaceAllString(text, "${1}tu $2"))
	case "en":
		text = spellEnglishNumbers(contractions.Replace(text))
	}
	for _, word := range token.FindAllString(text, -1) {
		if full := elisions[word]; full != "" && language == "fr" {
			word = full
		}
		word = strings.TrimSuffix(word, "'")
		if variant := variants[language][word]; variant != "" {
			word = variant
		}
		if !slices.Contains(fillers[language], word) {
			words = append(words, word)
		}
	}
	return words
}

// Timed is a text with a time for each word.
type Timed struct {
	Words []string
	Times []float64
}

// Add appends words that all have the same time.
func (t *Timed) Add(words []string, at float64) {
	for _, word := range words {
		t.Words, t.Times = append(t.Words, word), append(t.Times, at)
	}
}
