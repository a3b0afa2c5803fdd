package cues

import (
	"regexp"
	"slices"
	"strings"

	"maille/node/minutes/grounding"
)

// form is a construction that can announce a result, such as the present passive of "adopter".
type form struct {
	kind    Kind
	traits  traits
	pattern *regexp.Regexp
}

type traits int

const (
	// hasObject is an active form: the pattern includes the subject, and what was decided follows it.
	hasObject traits = 1 << iota
	// bare has no verb, as in "Adopté.". Its clause contains nothing else.
	bare
	// ambiguous has other common meanings. It is ignored unless it has the shape of an announcement, or follows a vote.
	ambiguous
	// concludes is everyday speech, and is ignored unless a word such as "therefore" accompanies it.
	concludes
	// needsBallot can be about the past, so it is only stated just after a vote.
	needsBallot
	reverses
)

func (f form) is(t traits) bool { return f.traits&t != 0 }

// grammar holds a language's word classes.
type grammar struct {
	// procedure has the words of tallies and of a chair's formulas, which can surround any result.
	procedure map[string]bool
	// These describe a subject. declaration is "I declare that" before it, and matter what meetings decide on.
	declaration, pronoun, indefinite, matter *regexp.Regexp
	// therefore draws a conclusion, and ballot shows that a vote is under way.
	therefore, ballot *regexp.Regexp
	// distance moves a statement away from here and now: a condition, a doubt, a habit, another time, or a report.
	distance, negation, subordinate *regexp.Regexp
	// quoting starts or ends the reading of a document, which can span sentences.
	quoting *regexp.Regexp
	// refusal is a negation by meaning, as in "decides to reject".
	refusal *regexp.Regexp
	// setting starts a place or a time before a result, and complement a detail after one, such as "as amended".
	setting, complement *regexp.Regexp
	// topic starts a clause that says what a result is about.
	topic *regexp.Regexp
	// These alone apply to the text as it was written. aside is a formula between a subject and its verb.
	conjunction, aside *regexp.Regexp
	// These are replies. retraction applies to a clause, and nobody answers a question for objections.
	retraction, assent, nobody, dissent *regexp.Regexp
}

func setOf(words string) map[string]bool {
	set := make(map[string]bool)
	for word := range strings.FieldsSeq(words) {
		set[word] = true
	}
	return set
}

// afterProcedure returns what follows the numbers and procedural words at the start of a text.
func (g grammar) afterProcedure(text string) string {
	for text != "" {
		word, rest, _ := strings.Cut(text, " ")
		if !g.procedure[word] && !grounding.IsNumber(word) {
			break
		}
		text = rest
	}
	return text
}

func (g grammar) isProcedure(text string) bool { return g.afterProcedure(text) == "" }

// clause is a part of a sentence, with at most one result.
type clause struct {
	written, words string
	// form is nil without a result. Otherwise before and after are the words around its match.
	form          *form
	before, after string
}

var (
	clauseEnd = regexp.MustCompile(`[,;:] |…|\.\.\.|[()—–]| - `)
	quotation = regexp.MustCompile(`[«»“”"]`)
)

func (l *Language) parse(written string) clause {
	c := clause{written: strings.TrimSpace(written), words: wordsOf(written)}
	for i, f := range l.forms {
		at := l.find(f.pattern, c.words)
		if at == nil {
			continue
		}
		before, after := strings.TrimSpace(c.words[:at[0]]), c.words[at[1]:]
		if !f.is(bare) || l.isProcedure(before) && l.isProcedure(after) {
			c.form, c.before, c.after = &l.forms[i], l.declaration.ReplaceAllString(before+" ", ""), after
			c.before = strings.TrimSpace(c.before)
			break
		}
	}
	return c
}

// clausesOf cuts a sentence at its punctuation, and at a conjunction that follows a result.
func (l *Language) clausesOf(sentence string) (clauses []clause) {
	for _, part := range clauseEnd.Split(l.aside.ReplaceAllString(sentence, " "), -1) {
		from := 0
		for _, at := range l.conjunction.FindAllStringIndex(part, -1) {
			if c := l.parse(part[from:at[0]]); c.form != nil {
				clauses, from = append(clauses, c), at[1]
			}
		}
		if c := l.parse(part[from:]); c.words != "" {
			clauses = append(clauses, c)
		}
	}
	return clauses
}

func (l *Language) retracts(sentence string) bool {
	return slices.ContainsFunc(clauseEnd.Split(sentence, -1), func(part string) bool {
		return l.retraction.MatchString(wordsOf(part))
	})
}

// result is one step of a decision.
type result struct {
	Moment
	hasSubject bool
	// subject is what precedes the verb, without procedural words.
	subject string
}

// resultsOf returns the results that a sentence mentions. A condition or a report can cover several clauses, so either
// all are stated or none.
func (l *Language) resultsOf(sentence string, afterBallot bool) (results []result) {
	clauses, question := l.clausesOf(sentence), isQuestion(sentence)
	concluding := l.therefore.MatchString(wordsOf(sentence))
	stated := !question && !quotation.MatchString(sentence)
	for i, c := range clauses {
		if c.form == nil || question && i == len(clauses)-1 || c.form.is(concludes) && !concluding {
			continue
		}
		isVerdict := func(c clause) bool { return c.form != nil && !l.isProcedure(c.words) }
		if c.form.kind == Adopted && !isVerdict(c) && slices.ContainsFunc(clauses, isVerdict) {
			continue // "unanimously" is the other result's tally
		}
		if c.form.is(bare) && c.form.kind >= Adopted && !afterBallot {
			stated = stated && !slices.ContainsFunc(clauses[i+1:], func(c clause) bool { return !l.isProcedure(c.words) })
		}
		shaped := l.isAnnouncement(clauses[:i+1], afterBallot) && (afterBallot || !c.form.is(needsBallot))
		if !shaped && c.form.is(ambiguous) && !afterBallot {
			continue
		}
		stated = stated && shaped && l.introduce(clauses[:i], c) && !slices.ContainsFunc(clauses[i+1:], l.qualifies)
		r := result{Kind: c.form.kind, Clause: c.written, Reverses: c.form.is(reverses), subject: l.afterProcedure(c.before)}
		r.hasSubject = !c.form.is(bare) && (c.form.is(hasObject) || l.matter.MatchString(c.words) || !l.isPronoun(c.before))
		if r.Reverses {
			r.Clause = sentence
		}
		results = append(results, r)
	}
	for i := range results {
		results[i].Stated = stated
	}
	return results
}

func (l *Language) isPronoun(subject string) bool {
	return l.pronoun.MatchString(subject) || l.pronoun.MatchString(l.afterProcedure(subject))
}

// isAnnouncement reports whether the last clause has a subject that a meeting decides on, and nothing after its verb
// but a tally. Any other complement could be a time, a place or another body.
func (l *Language) isAnnouncement(clauses []clause, afterBallot bool) bool {
	c := clauses[len(clauses)-1]
	if l.distance.MatchString(c.before) || l.distance.MatchString(c.after) && !l.isProcedure(c.after) {
		return false
	}
	if c.form.is(hasObject) { // a negated object makes "adopted" and "rejected" a matter of phrasing
		return l.isProcedure(c.before) && (c.form.kind == Consent || !l.inverts(c.after))
	}
	if !l.isProcedure(c.after) && !l.complement.MatchString(c.after) {
		return false
	}
	if c.form.is(bare) {
		return true
	}
	if l.negation.MatchString(c.before+" x") || l.subordinate.MatchString(c.before) ||
		l.indefinite.MatchString(c.before+" ") {
		return false
	}
	namesMatter := func(c clause) bool { return l.matter.MatchString(c.words) }
	return afterBallot || c.before != "" && l.isPronoun(c.before) || slices.ContainsFunc(clauses, namesMatter)
}

func (l *Language) inverts(object string) bool {
	return l.negation.MatchString(object) || l.refusal.MatchString(object)
}

// topicLimit is the number of words beyond which a clause says something about a matter, instead of naming it.
const topicLimit = 8

// introduce reports whether the clauses before a result leave it standing. Each must be a formula, a tally or a topic,
// because any other could be a time, a place or a source. Consent is informal, and can follow any remark.
func (l *Language) introduce(earlier []clause, result clause) bool {
	return !slices.ContainsFunc(earlier, func(c clause) bool {
		if c.form != nil || l.isProcedure(c.words) {
			return false
		}
		isApposition := result.form.is(bare) // as in "the law, adopted unanimously, applies"
		isBallot := l.ballot.MatchString(c.words)
		isTopic := l.matter.MatchString(c.words) && len(strings.Fields(c.words)) <= topicLimit || l.topic.MatchString(c.words)
		isKnown := isBallot || isTopic || result.form.kind == Consent
		return isApposition || !isKnown || l.setting.MatchString(c.words+" ") && !isBallot ||
			l.distance.MatchString(c.words) || l.negation.MatchString(c.words) || l.retraction.MatchString(c.words)
	})
}

// qualifies reports whether a clause after a result retracts it, or starts with a condition or a source.
func (l *Language) qualifies(later clause) bool {
	at := l.distance.FindStringIndex(later.words)
	return l.retraction.MatchString(later.words) ||
		at != nil && !l.isProcedure(later.words) && len(strings.Fields(later.words[:at[0]])) <= 2
}
