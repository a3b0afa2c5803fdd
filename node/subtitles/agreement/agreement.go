// Package agreement decides which words of a growing utterance can be shown, although they can never be taken back. It
// commits those on which two successive transcriptions agree (the LocalAgreement policy of Liu, Spanakis and Niehues,
// 2020). restore.go adds the shown sentences that the final transcription lacks. The package does no I/O.
package agreement

import (
	"regexp"
	"strings"
	"unicode"
)

// unspaced lists the scripts that do not separate words. Each of their characters counts as one.
const unspaced = `\p{Han}\p{Hiragana}\p{Katakana}\p{Thai}`

// wordPattern includes the space before a word, and the punctuation after it, which French separates with a space.
var wordPattern = regexp.MustCompile(`\s*(?:[` + unspaced + `][\pM\pP]*|[^\s` + unspaced + `]+)(?:\s[?!:;»%]\pP*)*`)

var unspacedStart = regexp.MustCompile(`^[` + unspaced + `]`)

// Text tracks the shown words of one utterance. The zero value is ready to use.
type Text struct {
	committed []rune   // as returned by letters
	shown     []string // the committed words
	pending   []string // the rest of the previous transcription
	proposed  bool     // the final transcription may continue beyond the committed words
	overdue   int      // how many words were already pending in the one before that
}

// Propose takes a transcription of the audio so far, and returns the words to show. A word that keeps changing is shown in
// its third form, which bounds the latency.
func (t *Text) Propose(text string) string {
	words, n := t.uncommitted(text), 0
	for n < len(words)-1 && n < len(t.pending) && (n < t.overdue || letters(words[n]) == letters(t.pending[n])) {
		n++ // never the last word, which may be cut off, and gets a full stop in any case
	}
	t.overdue, t.pending, t.proposed = len(t.pending)-n, words[n:], true
	return t.commit(words[:n])
}

// Commit takes a transcription that will not be revised, and returns the words that have not been shown.
func (t *Text) Commit(text string) string { return t.commit(t.uncommitted(text)) }

// Adds reports whether Commit would return anything.
func (t *Text) Adds(text string) bool { return len(t.uncommitted(text)) > 0 }

func (t *Text) commit(words []string) string {
	text := strings.Join(words, "")
	t.shown = append(t.shown, words...)
	t.committed = append(t.committed, []rune(letters(text))...)
	return strings.TrimSpace(text)
}

// uncommitted drops the prefix with the smallest edit distance to the committed text, which the server may now spell
// differently. In doubt, it repeats a word rather than losing one.
func (t *Text) uncommitted(text string) []string {
	words := wordPattern.FindAllString(text, -1)
	cut, _ := closestPrefix(words, t.committed)
	return words[cut:]
}

// closestPrefix returns how many words have the smallest edit distance to the letters, and that distance.
func closestPrefix(words []string, committed []rune) (cut, best int) {
	row := make([]int, len(committed)+1)
	for i := range row {
		row[i] = i
	}
	best = len(committed)
	for n, word := range words {
		key := letters(word)
		for _, r := range key {
			diagonal := row[0]
			row[0]++
			for i, c := range committed {
				if r != c {
					diagonal++
				}
				diagonal, row[i+1] = row[i+1], min(diagonal, row[i]+1, row[i+1]+1)
			}
		}
		if distance := row[len(committed)]; distance < best {
			cut, best = n+1, distance
		}
	}
	return cut, best
}

// letters drops case, spaces and punctuation, which vary between transcriptions.
func letters(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || unicode.IsPunct(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, s)
}
