// Package grounding checks a language model's text against the transcript that it was written from. It finds the
// passage that a quotation comes from, and lists the names, figures and dates that nobody said.
//
// It compares words, not meaning: a text that passes can still be wrong. Figures match their spelling in French and
// English, as "quinze mille" matches 15 000.
package grounding

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Facts holds the words, figures and dates of a transcript. The zero value is empty.
type Facts struct {
	words   map[string]bool
	numbers map[float64]bool
	days    map[day]bool
}

// Add adds a line of the transcript, or a speaker's name.
func (f *Facts) Add(text string) {
	if f.words == nil {
		f.words, f.numbers, f.days = make(map[string]bool), make(map[float64]bool), make(map[day]bool)
	}
	words := wordsOf(text)
	for _, w := range words {
		f.words[w.key] = true
	}
	numbers := numbersOf(words)
	for i, n := range numbers {
		for _, value := range n.readings {
			f.numbers[value] = true
		}
		// Prices are spoken without their decimal mark: "dix-neuf euros soixante-quatorze".
		if i > 0 && n.first-numbers[i-1].last <= 2 && !words[n.first].afterPause && n.readings[0] < 100 {
			price, _ := strconv.ParseFloat(fmt.Sprintf("%.0f.%02.0f", numbers[i-1].readings[0], n.readings[0]), 64)
			f.numbers[price] = true
		}
	}
	for _, d := range datesOf(words, numbers) {
		for _, reading := range d.readings {
			f.days[reading] = true
		}
		if d.year > 0 {
			f.numbers[float64(d.year)] = true
		}
	}
}

// titles have a capital, but are not names.
var titles = strings.Fields("m mm mme mmes monsieur madame mr mrs ms dr")

// Unmatched returns the figures, dates and names of text that the transcript lacks, as text spells them. A name is a
// word with a capital that does not start a sentence. German nouns have one too, so German has no check of names.
func (f *Facts) Unmatched(text, language string) []string {
	type span struct{ first, last int }
	var missing []span
	words := wordsOf(text)
	checked := make([]bool, len(words))
	check := func(first, last int, found bool) {
		if !found && !checked[first] {
			missing = append(missing, span{first, last})
		}
		for i := first; i <= last; i++ {
			checked[i] = true
		}
	}
	numbers := numbersOf(words)
	for _, d := range datesOf(words, numbers) {
		yearFound := d.year == 0 || f.numbers[float64(d.year)] || f.numbers[float64(2000+d.year)]
		check(d.first, d.last, yearFound && slices.ContainsFunc(d.readings, func(d day) bool { return f.days[d] }))
	}
	for _, n := range numbers {
		key := words[n.first].key
		isArticle := n.first == n.last && n.readings[0] == 1 && key != "1"
		isPercent := key == "cent" && n.first > 0 && slices.Contains([]string{"pour", "per"}, words[n.first-1].key)
		found := slices.ContainsFunc(n.readings, func(v float64) bool { return f.numbers[v] })
		check(n.first, n.last, found || isArticle || isPercent)
	}
	for i, w := range words {
		initial, _ := utf8.DecodeRuneInString(text[w.start:])
		afterTitle := i > 0 && slices.Contains(titles, words[i-1].key)
		isName := unicode.IsUpper(initial) && (afterTitle || !w.afterStop && language != "de")
		if isName && len(w.key) > 1 && !slices.Contains(titles, w.key) || isCalendarWord(w.key) {
			check(i, i, f.hasWord(w.key))
		}
	}
	slices.SortFunc(missing, func(a, b span) int { return cmp.Compare(a.first, b.first) })
	var unmatched []string
	for _, s := range missing {
		if spelling := text[words[s.first].start:words[s.last].end]; !slices.Contains(unmatched, spelling) {
			unmatched = append(unmatched, spelling)
		}
	}
	return unmatched
}

// hasWord tolerates a plural.
func (f *Facts) hasWord(key string) bool {
	return f.words[key] || f.words[key+"s"] || f.words[strings.TrimSuffix(key, "s")]
}
