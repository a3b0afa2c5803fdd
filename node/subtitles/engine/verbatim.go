package engine

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Canary keeps to the language, but tidies speech: it omits asides and repetitions, and adds a "ne" that nobody said.
// Parakeet writes what was said, but can drift into English. Its text therefore only amends Canary's, and only if the
// two mostly agree.

const (
	// minAgreement is the share of Parakeet's words that Canary must have too.
	// Below it, Parakeet has probably written another language.
	minAgreement = 0.6
	// An addition has at most maxAddedWords, because a whole sentence could be in another language, and a mean log
	// probability of minAddedScore.
	maxAddedWords, minAddedScore = 6, -0.7
	// negationDistance is how many words can follow "ne" up to its "pas".
	negationDistance = 4

	sentenceEnds = ".?!…"
)

var (
	// hesitations include the English ones, which Parakeet also writes within other languages.
	hesitations = regexp.MustCompile(`(?i)^(?:euh+|heu|ähm?|uh|uh?m|hu?m+|m+-?h*m+|yeah)\W*$`)
	// negations lacks "plus" and "que", whose meaning can depend on the "ne".
	negations = regexp.MustCompile(`(?i)^(?:pas|jamais|rien)\W*$`)
	leadingNe = regexp.MustCompile(`^(?:ne$|n')`)
)

func (w word) isHesitation() bool { return hesitations.MatchString(w.Word) }
func (w word) isNegation() bool   { return negations.MatchString(w.Word) }

// split separates a word from the punctuation after it.
func (w word) split() (bare, marks string) {
	bare = strings.TrimRight(w.Word, punctuation)
	return bare, w.Word[len(bare):]
}

// withMarksOf returns the word with the punctuation that follows another.
func (w word) withMarksOf(other word) word {
	bare, _ := w.split()
	_, marks := other.split()
	w.Word = bare + marks
	return w
}

func (w word) endsSentence() bool {
	_, marks := w.split()
	return strings.ContainsAny(marks, sentenceEnds)
}

func (w word) capitalised() word {
	first, size := utf8.DecodeRuneInString(w.Word)
	w.Word = string(unicode.ToUpper(first)) + w.Word[size:]
	return w
}

func agree(words, verbatim []word) bool {
	return len(verbatim) > 0 && float64(len(align(words, verbatim))) >= minAgreement*float64(len(verbatim))
}

// withVerbatim amends Canary's words with Parakeet's. Where both have different words, the subtitles decide.
func withVerbatim(words, verbatim, shown []word, language string) (out []word) {
	confirmed := make([]bool, len(verbatim))
	for _, m := range align(verbatim, shown) {
		confirmed[m.own] = true
	}
	var from match
	for _, to := range append(align(words, verbatim), match{len(words), len(verbatim)}) {
		own, said := words[from.own:to.own], verbatim[from.other:to.other]
		next := words[to.own:min(to.own+1, len(words))]
		outvoted := len(said) > 0 && len(said) >= len(own)-1 && !slices.Contains(confirmed[from.other:to.other], false)
		switch {
		case len(own) == 0 && (outvoted || isCredibleAddition(said)):
			if !startsSentence(out) && verbatim[from.other-1].endsSentence() { // said starts with a capital
				out[len(out)-1] = out[len(out)-1].withMarksOf(verbatim[from.other-1])
			}
			out, next = add(out, said, next, verbatim[to.other:])
		case outvoted, language == "fr" && addsNe(own, said, words[to.own:]):
			out = replace(out, own, said)
		default:
			out = append(out, own...)
		}
		out, from = append(out, next...), match{to.own + 1, to.other + 1}
	}
	return out
}

func isCredibleAddition(said []word) bool {
	return len(said) > 0 && len(said) <= maxAddedWords && meanScore(said) >= minAddedScore
}

// addsNe reports whether Canary's words only differ by a "ne" without which the sentence is still negative.
func addsNe(own, said, following []word) bool {
	return len(own) == 1 && leadingNe.ReplaceAllString(own[0].Word, "") == textOf(said) &&
		slices.ContainsFunc(following[:min(negationDistance, len(following))], word.isNegation)
}

func startsSentence(before []word) bool {
	return len(before) == 0 || before[len(before)-1].endsSentence()
}

// replace appends Parakeet's words instead of Canary's, whose punctuation is more reliable.
func replace(out, own, said []word) []word {
	for i, w := range said {
		if i == 0 && own[0].Word == own[0].capitalised().Word && startsSentence(out) {
			w = w.capitalised()
		}
		if i == len(said)-1 {
			w = w.withMarksOf(own[len(own)-1])
		}
		out = append(out, w)
	}
	return out
}

// add appends words that Canary has omitted. Between two sentences, they join the nearer one. It also returns the
// following word, if any, which is next in Canary's text and starts the rest of Parakeet's.
func add(out, said, next, rest []word) (_, following []word) {
	last := len(said) - 1
	if !startsSentence(out) {
		return replace(out, []word{{}}, said), next
	}
	if len(out) > 0 {
		previous := out[len(out)-1]
		nearer := len(next) == 0 || said[0].Start-previous.End <= next[0].Start-said[last].End
		if nearer && said[0].Word != said[0].capitalised().Word {
			out[len(out)-1] = previous.withMarksOf(word{})
			return replace(out, []word{previous}, said), next
		}
	}
	if len(next) > 0 {
		next = []word{rest[0].withMarksOf(next[0])}
	}
	return slices.Concat(out, []word{said[0].capitalised()}, said[1:]), next
}
