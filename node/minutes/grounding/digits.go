package grounding

import (
	"strings"
	"unicode"

	"golang.org/x/text/language"
	"golang.org/x/text/message"
	textnumber "golang.org/x/text/number"
)

// WithDigits rewrites the spoken numbers of a text in digits, which a small model copies correctly and reads faster.
// It leaves ordinals and single words, since "un", "neuf" and "cent" have other meanings.
func WithDigits(text, languageCode string) string {
	const minGrouped = 10000 // years have no separator
	printer := message.NewPrinter(language.Make(languageCode))
	words, written := wordsOf(text), 0
	var b strings.Builder
	for _, n := range numbersOf(words) {
		first, last := words[n.first], words[n.last]
		_, ordinal, _ := numeral(last.key)
		if n.first == n.last || ordinal || unicode.IsDigit(rune(first.key[0])) {
			continue
		}
		options := []textnumber.Option{textnumber.MaxFractionDigits(5)}
		if n.readings[0] < minGrouped {
			options = append(options, textnumber.NoSeparator())
		}
		digits := printer.Sprint(textnumber.Decimal(n.readings[0], options...))
		b.WriteString(text[written:first.start] + strings.Join(strings.Fields(digits), " "))
		written = last.end
	}
	return b.String() + text[written:]
}
