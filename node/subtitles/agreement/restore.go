package agreement

import (
	"slices"
	"strings"
)

// minLostWords is how many more words than a transcription the subtitles must have in one place to replace it there.
// Smaller differences are usually the transcription's corrections.
const minLostWords = 3

// placedWord is a word in one part of a transcription.
type placedWord struct {
	text string
	part int
}

// Restore takes the parts of the final transcription, of which there must be at least one, and puts back the passages
// that were shown but that it lacks. A model can omit a sentence that it had recognised in less audio.
func (t *Text) Restore(parts []string) []string {
	var final []placedWord
	for i, part := range parts {
		for _, word := range wordPattern.FindAllString(" "+part, -1) {
			final = append(final, placedWord{word, i})
		}
	}
	var out []placedWord
	var shownAt, finalAt int
	restored := false
	matches, unique := anchors(t.shown, final)
	for _, match := range append(matches, [2]int{len(t.shown), len(final)}) {
		shown, own := t.shown[shownAt:match[0]], final[finalAt:match[1]]
		absent, part := countTrue(unique[shownAt:match[0]]), partAt(final, finalAt, match[1], parts)
		switch lost := min(len(shown)-len(own), absent); {
		case t.proposed && match[1] == len(final) && absent >= minLostWords && unrelated(shown, own):
			own, restored = append(placeWords(shown, part), own...), true // own was spoken after the last subtitle
		case lost >= max(minLostWords, len(own)), lost > 0 && len(final) == 0:
			own, restored = placeWords(shown, part), true
		}
		out = append(out, own...)
		if match[1] < len(final) {
			out = append(out, final[match[1]])
		}
		shownAt, finalAt = match[0]+1, match[1]+1
	}
	if !restored {
		return parts
	}
	texts := make([]string, len(parts))
	for _, word := range out {
		texts[word.part] += word.text
	}
	for i := range texts {
		texts[i] = strings.TrimSpace(texts[i])
	}
	return texts
}

// unrelated reports whether the words do not start with another spelling of the shown ones. Different sentences of one
// language still share some letters.
func unrelated(shown []string, own []placedWord) bool {
	words := make([]string, len(own))
	for i, word := range own {
		words[i] = word.text
	}
	committed := []rune(letters(strings.Join(shown, "")))
	_, distance := closestPrefix(words, committed)
	return 5*distance > 3*len(committed)
}

func countTrue(values []bool) (n int) {
	for _, v := range values {
		if v {
			n++
		}
	}
	return n
}

func placeWords(words []string, part int) (out []placedWord) {
	for i, word := range words {
		if i == 0 && !strings.HasPrefix(word, " ") && !unspacedStart.MatchString(word) {
			word = " " + word
		}
		out = append(out, placedWord{word, part})
	}
	return out
}

// partAt returns the part for words that replace final[from:to]. It prefers an empty part in that place.
func partAt(final []placedWord, from, to int, parts []string) int {
	if from < to {
		return final[from].part
	}
	before, after := 0, len(parts)-1
	if from > 0 {
		before = final[from-1].part
	}
	if to < len(final) {
		after = final[to].part
	}
	return before + max(0, slices.Index(parts[before:after+1], ""))
}

// anchors returns the indices of the words that both texts have, in order. A word only counts next to another such
// word, because a lone "de" can match anywhere. A shown word is unique if it matches nowhere, unlike one that the
// subtitles have repeated.
func anchors(shown []string, final []placedWord) (matches [][2]int, unique []bool) {
	unique = slices.Repeat([]bool{true}, len(shown))
	a, b := make([]string, len(shown)), make([]string, len(final))
	for i, word := range shown {
		a[i] = letters(word)
	}
	for j, word := range final {
		b[j] = letters(word.text)
	}
	equal := func(i, j int) bool { return i >= 0 && j >= 0 && i < len(a) && j < len(b) && a[i] == b[j] }
	anchor := func(i, j int) bool { return equal(i, j) && (equal(i-1, j-1) || equal(i+1, j+1)) }
	longest := make([][]int, len(a)+1) // the most anchors in a[i:] and b[j:]
	for i := len(a); i >= 0; i-- {
		longest[i] = make([]int, len(b)+1)
		for j := len(b) - 1; j >= 0 && i < len(a); j-- {
			longest[i][j] = max(longest[i+1][j], longest[i][j+1])
			if anchor(i, j) {
				longest[i][j], unique[i] = max(longest[i][j], longest[i+1][j+1]+1), false
			}
		}
	}
	for i, j := 0, 0; i < len(a) && j < len(b); {
		switch {
		case anchor(i, j) && longest[i][j] == longest[i+1][j+1]+1:
			matches, i, j = append(matches, [2]int{i, j}), i+1, j+1
		case longest[i+1][j] >= longest[i][j+1]:
			i++
		default:
			j++
		}
	}
	return matches, unique
}
