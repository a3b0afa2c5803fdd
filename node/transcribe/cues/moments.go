package cues

import "strings"

// Moment is a run of sentences with one decision or task.
type Moment struct {
	Kind Kind
	// First and Last are indexes of sentences.
	First, Last int
	// Reverses means that it cancels an earlier decision.
	Reverses bool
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

// Decisions returns the decisions of a meeting in order. They do not overlap.
func (l *Language) Decisions(sentences []string) (moments []Moment) {
	p := positionsOf(sentences)
	var runs []Moment
	// A chair need not announce results, so the next item ends a vote too. announced has an element for each run.
	var announced []bool
	newItem := true
	for i, s := range sentences {
		kind := l.Decision(s)
		newItem = newItem || kind < Adopted && l.heading.MatchString(" "+s)
		if kind == None {
			continue
		}
		next := Moment{Kind: kind, First: i, Last: i, Reverses: l.Reverses(s)}
		if newItem || !runs[len(runs)-1].continuesWith(next, p) {
			runs, announced, newItem = append(runs, next), append(announced, newItem), false
			continue
		}
		last := &runs[len(runs)-1]
		last.Kind, last.Last, last.Reverses = max(last.Kind, kind), i, last.Reverses || next.Reverses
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

func (m Moment) continuesWith(next Moment, p positions) bool {
	if m.Kind == Closed && next.Kind <= Closed {
		return false
	}
	if m.Kind < Adopted {
		return p.between(m.Last, next.First) <= ballotDistance
	}
	// A call after a result starts the next vote, and a long sentence has its own subject.
	isEcho := next.Kind == m.Kind && p[next.Last+1]-p[next.First] <= 2*echoDistance
	return isEcho && p.between(m.Last, next.First) <= echoDistance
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
