package cues

import (
	"slices"
	"strings"
)

// Moment is a run of sentences with one decision or task.
type Moment struct {
	Kind Kind
	// First and Last are indexes of sentences.
	First, Last int
	// Stated means that the wording announces Kind as this meeting's result, now. Otherwise Kind is only a guess.
	Stated bool
	// Reverses means that it cancels an earlier decision.
	Reverses bool
	// Clause quotes the result, or else the last call for one. For a reversal, it is the whole sentence.
	Clause string
}

// These distances are in words between two sentences.
const (
	// echoDistance joins a result with its repetition: "Adopté. D'accord ? À l'unanimité."
	echoDistance = 3
	// ballotDistance is the longest gap between the steps of one vote, such as its call and its result.
	ballotDistance = 30
	// interruptionDistance is about three minutes. A chair who calls a vote can be interrupted, and call it again.
	interruptionDistance = 400
)

// ReplySentences is how many sentences after a decision can still contradict it.
const ReplySentences = 3

// positions has the number of words before each sentence, and before the end.
type positions []int

func positionsOf(sentences []string) positions {
	p := positions{0}
	for i, s := range sentences {
		p = append(p, p[i]+len(strings.Fields(s)))
	}
	return p
}

func (p positions) between(earlier, later int) int { return p[later] - p[earlier+1] }

// Decisions returns the decisions of a meeting in order. Only the results of one sentence overlap. speakers has the
// speaker of each sentence.
func (l *Language) Decisions(sentences, speakers []string) (moments []Moment) {
	p := positionsOf(sentences)
	var runs []Moment
	// A chair need not announce results, so the next item ends a vote too. announced has an element for each run.
	var announced []bool
	newItem, lastBallot := true, -1
	for i, s := range sentences {
		call := l.call(s)
		if call != None || l.ballot.MatchString(wordsOf(s)) {
			lastBallot = i
		}
		afterBallot := lastBallot >= 0 && p.between(lastBallot, i) <= ballotDistance
		steps := l.stepsOf(sentences[i:], speakers[i:], call, afterBallot)
		for j := range steps {
			around := sentences[max(i-ReplySentences, 0):min(i+2, len(sentences))]
			steps[j].Stated = steps[j].Stated && !l.quoting.MatchString(wordsOf(strings.Join(around, " "))) &&
				(steps[j].Kind == Consent || l.leadsToResult(sentences[:i], speakers[:i+1]))
		}
		isResult := func(r result) bool { return r.Kind >= Adopted }
		newItem = newItem || !slices.ContainsFunc(steps, isResult) && l.heading.MatchString(" "+s)
		for _, next := range steps {
			next.First, next.Last = i, i
			if newItem || !runs[len(runs)-1].continuesWith(next, p) {
				runs, announced, newItem = append(runs, next.Moment), append(announced, newItem), false
			} else {
				runs[len(runs)-1].extend(next.Moment)
			}
		}
	}
	for i, m := range runs {
		end := len(sentences)
		if i+1 < len(runs) {
			end = runs[i+1].First
			resumed := runs[i+1].Kind >= Adopted && !announced[i+1] && p.between(m.Last, end) <= interruptionDistance
			if m.Kind == Vote && resumed {
				continue
			}
		}
		if m.Kind == Consent && strings.HasSuffix(sentences[m.Last], "?") && m.Last+1 < end {
			m.Last++ // the answer often says what was agreed
		}
		moments = append(moments, m)
	}
	return moments
}

// leadsToResult reports whether a result after some sentences starts its turn, or follows a step of a vote. Any other
// remark could move it to another time or place, in more ways than patterns can list. speakers includes the result's.
func (l *Language) leadsToResult(earlier, speakers []string) bool {
	last := len(earlier) - 1
	asksAboutElsewhere := func(s string) bool { return isQuestion(s) && l.distance.MatchString(wordsOf(s)) }
	if slices.ContainsFunc(earlier[max(len(earlier)-ReplySentences, 0):], asksAboutElsewhere) {
		return false
	}
	if last < 0 || speakers[last] != speakers[last+1] {
		return true
	}
	words := wordsOf(earlier[last])
	if l.distance.MatchString(words) {
		return false
	}
	isStated := func(r result) bool { return r.Stated }
	return l.isProcedure(words) || isQuestion(earlier[last]) || l.heading.MatchString(" "+earlier[last]) ||
		l.call(earlier[last]) != None || l.ballot.MatchString(words) ||
		slices.ContainsFunc(l.resultsOf(earlier[last], true), isStated)
}

// stepsOf returns the results of the first sentence, or else its call for one. The other sentences follow it.
func (l *Language) stepsOf(sentences, speakers []string, call Kind, afterBallot bool) []result {
	steps := l.resultsOf(sentences[0], afterBallot)
	if len(steps) == 0 {
		if call == None {
			return nil
		}
		stated := call == Consent && len(sentences) > 1 && l.assents(sentences[0], sentences[1])
		steps = []result{{Moment: Moment{Kind: call, Stated: stated, Clause: sentences[0]}}}
	}
	for i, step := range steps {
		steps[i].Stated = step.Stated && !l.contradicted(step, sentences, speakers)
	}
	return steps
}

// assents reports whether the answer to a question for consent gives it. Silence in a transcript does not.
func (l *Language) assents(question, answer string) bool {
	asked, _ := normalise(question)
	if isQuestion(answer) || l.distance.MatchString(asked) {
		return false
	}
	if l.asserts(l.objection, asked) {
		return l.nobody.MatchString(wordsOf(answer))
	}
	return l.assent.MatchString(wordsOf(answer)) && !l.dissent.MatchString(wordsOf(answer))
}

// contradicted reports whether the sentences after the first retract its result. A vote stands although a participant
// disagrees, but consent does not.
func (l *Language) contradicted(step result, sentences, speakers []string) bool {
	sameVote := true
	for i := 1; i < min(len(sentences), 1+ReplySentences); i++ {
		asked, _ := normalise(sentences[i-1])
		if l.asserts(l.objection, asked) && l.nobody.MatchString(wordsOf(sentences[i])) {
			continue
		}
		if i == 1 && l.retracts(sentences[i]) {
			return true
		}
		// A result with the same subject, or none, is about the same matter, unless another vote was called.
		sameVote = sameVote && l.call(sentences[i]) == None
		opposes := func(r result) bool {
			return (!r.hasSubject || r.subject == step.subject) && (r.Kind == Rejected) != (step.Kind == Rejected)
		}
		if sameVote && slices.ContainsFunc(l.resultsOf(sentences[i], true), opposes) {
			return true
		}
		if step.Kind == Consent && speakers[i] != speakers[0] && l.dissent.MatchString(wordsOf(sentences[i])) {
			return true
		}
	}
	return false
}

func (m Moment) continuesWith(next result, p positions) bool {
	if m.Kind == Closed && next.Kind <= Closed {
		return false
	}
	if m.Kind < Adopted {
		return p.between(m.Last, next.First) <= ballotDistance
	}
	// A call after a result starts the next vote, and so does a result with a subject of its own.
	return next.Kind >= Adopted && !next.hasSubject && p.between(m.Last, next.First) <= echoDistance
}

// extend adds the next step of the same decision. A second result settles no doubt, and raises one if it differs.
func (m *Moment) extend(next Moment) {
	switch {
	case m.Kind >= Adopted:
		m.Stated = m.Stated && next.Stated && m.Kind == next.Kind
	case next.Kind >= m.Kind:
		m.Kind, m.Stated, m.Clause = next.Kind, next.Stated, next.Clause
	default: // consent is not enough, and a vote follows
		m.Stated = false
	}
	if next.Reverses {
		m.Reverses, m.Clause = true, next.Clause
	}
	m.Last = next.Last
}

// Tasks returns the tasks of a meeting in order. speakers has the speaker of each sentence.
func (l *Language) Tasks(sentences, speakers []string) (moments []Moment) {
	for i, s := range sentences {
		kind := l.Task(s)
		if kind == None {
			continue
		}
		if n := len(moments) - 1; n >= 0 && moments[n].First == i-1 {
			// The same speaker adds a detail, or the person who was asked accepts.
			if last := &moments[n]; speakers[last.Last] == speakers[i] || last.Kind == Request {
				last.Kind, last.Last = kind, i
				continue
			}
		}
		moments = append(moments, Moment{Kind: kind, First: i, Last: i})
	}
	return moments
}
