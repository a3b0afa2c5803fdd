package main

import (
	"strings"
	"time"
	"unicode"
)

// spellDigits makes "7" and "seven" the same word. The French sentences contain no digits.
var spellDigits = strings.NewReplacer("0", " zero ", "1", " one ", "2", " two ", "3", " three ", "4", " four ", "5", " five ", "6", " six ", "7", " seven ", "8", " eight ", "9", " nine ")

func words(text string) []string {
	return strings.FieldsFunc(spellDigits.Replace(strings.ToLower(text)), func(r rune) bool { return !unicode.IsLetter(r) })
}

// timedText has a time for each word, counted from the start of a clip.
type timedText struct {
	words []string
	times []time.Duration
}

func (t *timedText) add(text string, at time.Duration) {
	for _, word := range words(text) {
		t.words, t.times = append(t.words, word), append(t.times, at)
	}
}
