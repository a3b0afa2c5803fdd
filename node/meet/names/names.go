// Package names compares and searches the names of people, and reads the lists of them that users paste. It does no
// I/O.
//
// A list is one name on each line, a table, or the recipients or headers of an e-mail. In a table, headings such as
// "Nom" and "Prénom" select the columns. Without them, the name is the first column of names, or the first two if it
// has single words (table.go). A bare address gets its user's name, or else one made from the address.
//
// A line that is certainly a title, a heading, a section, a total, or an e-mail's subject or date is left out and
// reported. One that may be, or is an e-mail's sender, copy or text, becomes a question to the user (doubt.go). An
// unreadable or repeated line fails the list. The words of titles are known in the page's languages (vocabulary.go). A
// title without one is only noticed if it is set apart, or written differently from the names.
package names

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"
	"golang.org/x/text/unicode/norm"
)

// plainLetters has the letters that Unicode does not decompose, and the apostrophe that word processors insert.
var plainLetters = strings.NewReplacer(
	"œ", "oe", "æ", "ae", "ß", "ss", "ø", "o", "ł", "l", "đ", "d", "ı", "i", "’", "'")

// Fold returns text in lower case and without accents.
func Fold(text string) string {
	return plainLetters.Replace(strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII && unicode.Is(unicode.Mn, r) {
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFKD.String(text)))
}

// LowerASCII is for comparing addresses. strings.ToLower turns some other letters into ASCII ones, such as İ into i.
func LowerASCII(s string) string {
	return strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII {
			return r
		}
		return unicode.ToLower(r)
	}, s)
}

// titles precede a name in the languages of the page. They are folded.
var titles = []string{
	"m", "mme", "mlle", "monsieur", "madame", "mr", "mrs", "ms", "miss", "dr", "cllr", "herr", "frau", "dhr", "mevr",
}

func isSeparator(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !unicode.IsMark(r)
}

func isTitle(word string) bool { return slices.Contains(titles, strings.TrimSuffix(Fold(word), ".")) }

// Name is the words of a name, folded and sorted. It has no title, and no remark in parentheses such as "(guest)".
type Name []string

// Of returns the words of a name.
func Of(text string) Name {
	if before, _, _ := strings.Cut(text, "("); strings.TrimSpace(before) != "" {
		text = before
	}
	words := strings.FieldsFunc(Fold(text), isSeparator)
	if len(words) > 1 && isTitle(words[0]) {
		words = words[1:]
	}
	slices.Sort(words)
	return words
}

// Key is the same for "MARTIN, Chloé" and "Mme Chloe Martin (invitée)".
func Key(text string) string { return strings.Join(Of(text), " ") }

// Set has the names of several people. Its zero value is empty.
type Set struct{ patterns map[pattern]bool }

// pattern describes names. Its title and its remark can be wildcard.
type pattern struct{ key, title, remark string }

// wildcard cannot be folded text, which has no capitals.
const wildcard = "ANY"

// Add enters a name.
func (s *Set) Add(name string) {
	if s.patterns == nil {
		s.patterns = make(map[pattern]bool)
	}
	key, remarks := Key(name), []string{remarkOf(name), wildcard}
	for _, title := range []string{titleOf(name), wildcard} {
		for _, remark := range remarks {
			s.patterns[pattern{key, title, remark}] = true
		}
	}
}

// Has reports whether a name can mean one of them. Different titles or remarks tell namesakes apart, as in "M. Martin"
// and "Mme Martin", but a missing one does not.
func (s *Set) Has(name string) bool {
	key, remarks := Key(name), []string{cmp.Or(remarkOf(name), wildcard), ""}
	for _, title := range []string{cmp.Or(titleOf(name), wildcard), ""} {
		for _, remark := range remarks {
			if s.patterns[pattern{key, title, remark}] {
				return true
			}
		}
	}
	return false
}

// titleOf returns the first and the last letter of a title, which "Mme" and "Madame" share.
func titleOf(name string) string {
	words := strings.FieldsFunc(Fold(name), isSeparator)
	switch {
	case len(words) < 2 || !isTitle(words[0]):
		return ""
	case words[0] == "m":
		return "mr"
	}
	return words[0][:1] + words[0][len(words[0])-1:]
}

func remarkOf(name string) string {
	_, remark, _ := strings.Cut(name, "(")
	return Fold(remark)
}

// FromAddress guesses "Odile Marchand" from odile.marchand@example.org.
func FromAddress(address string) string {
	local, _, _ := strings.Cut(address, "@")
	words := strings.FieldsFunc(local, func(r rune) bool { return r == '.' || r == '_' })
	return cases.Title(language.Und).String(cmp.Or(strings.Join(words, " "), local))
}

// Likeness says how well two names fit the same person.
type Likeness int

const (
	Unlike Likeness = iota
	// Partial means that one name has only words and initials of the other, as "Martin" or "C. Martin" do.
	Partial
	Same
)

// Compare is symmetric.
func Compare(a, b Name) Likeness {
	switch {
	case len(a) == 0 || len(b) == 0:
		return Unlike
	case slices.Equal(a, b):
		return Same
	case a.abbreviates(b) || b.abbreviates(a):
		return Partial
	}
	return Unlike
}

// abbreviates needs at least one whole word.
func (n Name) abbreviates(full Name) (whole bool) {
	for _, word := range n {
		startsWithIt := func(other string) bool { return strings.HasPrefix(other, word) }
		switch {
		case len(word) > 1 && slices.Contains(full, word):
			whole = true
		case len(word) > 1 || !slices.ContainsFunc(full, startsWithIt):
			return false
		}
	}
	return whole
}
