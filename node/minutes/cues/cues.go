// Package cues finds the sentences in which a meeting takes a decision or assigns a task, by their wording: "la
// résolution est adoptée", "I'll take care of it". It knows French and English.
//
// Finding a decision and stating its outcome are separate steps. A result verb locates a decision (results.go), but its
// outcome is only stated if the whole sentence is an announcement that nobody contradicts (moments.go). A decision
// that nobody puts into words is not found.
//
// A sentence is no announcement if it has a negated subject, a question, a condition, a quotation, or another time or
// place, or if its result follows a remark of the same speaker other than a step of a vote.
package cues

import (
	"regexp"
	"slices"
	"strings"

	"maille/node/minutes/grounding"
)

// Kind is what a sentence does. Of a decision's kinds, a greater one says more about the outcome.
type Kind int

const (
	None Kind = iota
	// Vote asks for votes, and has no result.
	Vote
	// Closed ends a vote, and has no result either.
	Closed
	// Consent asks whether everybody agrees, or notes that nobody objects.
	Consent
	Adopted
	Rejected
	// Promise gives a task to the speaker, and Request to another participant.
	Promise
	Request
)

// IsTask reports whether k is about a task rather than a decision.
func (k Kind) IsTask() bool { return k >= Promise }

// Language holds patterns for a sentence's words in lower case, without accents, and with a space between them. A
// question ends with " ?".
type Language struct {
	// hypothetical matches what precedes a result that is only a condition or a description, as in "if it is adopted".
	hypothetical *regexp.Regexp
	// forms are the ways to announce a result. The first that matches a clause applies.
	forms []form
	grammar
	// A promise is never a question.
	promise, request *regexp.Regexp
	// consent and objection are questions for everybody's agreement, to which "yes" and "no" mean opposite things.
	consent, objection, closed, vote *regexp.Regexp
	// heading announces an item of the agenda. It alone applies to the text as it was written.
	heading *regexp.Regexp
	// frequent lists common function words, which Detect counts to identify the language.
	frequent []string
}

var languages = map[string]*Language{"fr": french, "en": english}

// For returns the patterns for an ISO 639 code, or nil.
func For(code string) *Language { return languages[code] }

// Detect returns the code of a text's language if For knows it, or else "".
func Detect(text string) string {
	// Both lists make up about a fifth of their language's speech, and under 3% of related languages.
	const minShare = 0.08
	keys := grounding.Keys(text)
	best, bestCount := "", int(minShare*float64(len(keys)))
	for _, code := range []string{"fr", "en"} {
		count := 0
		for _, key := range keys {
			if slices.Contains(languages[code].frequent, key) {
				count++
			}
		}
		if count > bestCount {
			best, bestCount = code, count
		}
	}
	return best
}

func anyOf(patterns ...string) *regexp.Regexp {
	return regexp.MustCompile(`\b(?:` + strings.Join(patterns, "|") + `)(?: |$)`)
}

func wordsOf(text string) string {
	return strings.ReplaceAll(strings.Join(grounding.Keys(text), " "), "œ", "oe")
}

func isQuestion(sentence string) bool {
	return strings.HasSuffix(strings.TrimRight(sentence, " !"), "?")
}

func normalise(sentence string) (text string, question bool) {
	text, question = wordsOf(sentence), isQuestion(sentence)
	if question {
		text += " ?"
	}
	return text, question
}

// call returns how a sentence asks for a decision, or ends a vote.
func (l *Language) call(sentence string) Kind {
	text, _ := normalise(sentence)
	switch {
	case l.asserts(l.consent, text), l.asserts(l.objection, text):
		return Consent
	case l.asserts(l.closed, text):
		return Closed
	case l.asserts(l.vote, text):
		return Vote
	}
	return None
}

// CutAfterVote separates a vote from the next item, if the transcript has no full stop between them.
func (l *Language) CutAfterVote(sentence string) (vote, next string) {
	for _, at := range l.heading.FindAllStringIndex(sentence, -1) {
		if len(l.Decisions([]string{sentence[:at[0]]}, []string{""})) > 0 {
			return strings.TrimSpace(sentence[:at[0]]), strings.TrimSpace(sentence[at[0]:])
		}
	}
	return sentence, ""
}

// Task returns what a sentence says about a task.
func (l *Language) Task(sentence string) Kind {
	text, question := normalise(sentence)
	switch {
	case !question && l.asserts(l.promise, text):
		return Promise
	case l.asserts(l.request, text):
		return Request
	}
	return None
}

func (l *Language) asserts(pattern *regexp.Regexp, text string) bool {
	return l.find(pattern, text) != nil
}

// find returns the first match that is not hypothetical, or nil.
func (l *Language) find(pattern *regexp.Regexp, text string) []int {
	const contextSize = 60 // bytes, which hold the words that hypothetical looks at
	for _, at := range pattern.FindAllStringIndex(text, -1) {
		if !l.hypothetical.MatchString(text[max(at[0]-contextSize, 0):at[0]]) {
			return at
		}
	}
	return nil
}
