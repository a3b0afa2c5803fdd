package names

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Spelling is the words of a name, folded and in their order, without its title and its remark.
type Spelling []string

// SpellingOf prepares a name for comparisons, whose cost is quadratic in its length.
func SpellingOf(name string) Spelling {
	words := strings.FieldsFunc(Fold(withoutRemark(name)), isSeparator)
	if len(words) > 1 && isTitle(words[0]) {
		return words[1:]
	}
	return words
}

const (
	// One letter tells shorter words apart, as it does "Luc" and "Luk", or "Tim" and "Tom".
	oneTypoMinimum = 4
	// In a word of this length, two letters do not make another name.
	twoTyposMinimum = 8
)

// Corrects reports whether two names can only differ by typing errors. It is false for "Louis Roux" and "Louise Roux".
func (s Spelling) Corrects(other Spelling) bool {
	if strings.Join(s, "") == strings.Join(other, "") { // "Le Gall" and "Legall"
		return true
	}
	own, others := s.without(other), other.without(s)
	return len(s) == len(other) && len(own) > 0 && slices.EqualFunc(own, others, isTypo)
}

// Resembles reports whether two names have a word in common, give or take two letters.
func (s Spelling) Resembles(other Spelling) bool {
	return slices.ContainsFunc(s, func(a string) bool {
		return slices.ContainsFunc(other, func(b string) bool {
			return vocabulary[a]&filler == 0 && distance(a, b) <= min(2, len(a)/3)
		})
	})
}

func (s Spelling) without(other Spelling) []string {
	return slices.DeleteFunc(slices.Clone(s), func(word string) bool { return slices.Contains(other, word) })
}

func isTypo(a, b string) bool {
	endA, endB := a[len(a)-1:], b[len(b)-1:]
	if endA != endB && strings.ContainsAny(endA+endB, "aeo") { // such an ending makes a given name feminine or masculine
		return false
	}
	length, d := max(utf8.RuneCountInString(a), utf8.RuneCountInString(b)), distance(a, b)
	return d == 1 && length >= oneTypoMinimum || d == 2 && length >= twoTyposMinimum
}

// distance is the optimal string alignment distance: it counts insertions, deletions, substitutions and swaps of
// adjacent letters.
func distance(first, second string) int {
	a, b := []rune(first), []rune(second)
	older, previous, current := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range previous {
		previous[j] = j
	}
	for i := range a {
		current[0] = i + 1
		for j := range b {
			substitution := previous[j]
			if a[i] != b[j] {
				substitution++
			}
			current[j+1] = min(substitution, previous[j+1]+1, current[j]+1)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				current[j+1] = min(current[j+1], older[j-1]+1)
			}
		}
		older, previous, current = previous, current, older
	}
	return previous[len(b)]
}

// Compatible is false if their titles or remarks tell two names apart, as those of "M. Roux" and "Mme Roux" do.
func Compatible(a, b string) bool {
	agree := func(x, y string) bool { return x == y || x == "" || y == "" }
	return agree(titleOf(a), titleOf(b)) && agree(remarkOf(a), remarkOf(b))
}
