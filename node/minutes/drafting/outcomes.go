package drafting

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"maille/node/minutes/cues"
	"maille/node/minutes/grounding"
	"maille/node/transcripts/transcript"
)

// outcome is a decision or an action, with its place in the meeting.
type outcome struct {
	// written is the part of text that is the model's.
	text, written string
	time          transcript.Seconds
	action        bool
	// confirmed means that text states how a decision went.
	confirmed  bool
	evidence   Evidence
	replacedBy *outcome
}

// doubt keeps an earlier doubt.
func (o *outcome) doubt(d Doubt) { o.evidence.Doubt = cmp.Or(o.evidence.Doubt, d) }

// check marks a name, a figure or a date that the transcript lacks, and a task that claims an outcome.
func (o *outcome) check(facts *grounding.Facts, language string) {
	if o.action && cues.Claims(o.written, language) {
		o.doubt(Unconfirmed)
	}
	o.evidence.Unmatched = facts.Unmatched(o.written, language)
	if o.evidence.Unmatched != nil && o.evidence.Doubt != NoPassage {
		o.evidence.Doubt = Unmatched
	}
}

func factsOf(lines []Line) *grounding.Facts {
	facts := new(grounding.Facts)
	for _, s := range sentencesOf(lines) { // a pause can split a number over two lines
		facts.Add(s.speaker)
		facts.Add(s.text)
	}
	return facts
}

// outcomesOf lists the decisions and actions of all parts in order. Of repeated ones it keeps the last, which may
// restore a decision that was reversed in between.
func outcomesOf(parts []part) (all []*outcome) {
	for _, p := range parts {
		decisions, actions := p.cite(p.Decisions), p.cite(p.Actions)
		for _, o := range actions {
			o.action = true
		}
		all = append(append(all, decisions...), actions...)
	}
	slices.SortStableFunc(all, byTime)
	type identity struct {
		text   string
		action bool
	}
	key := func(o *outcome) identity { return identity{strings.ToLower(o.text), o.action} }
	last := make(map[identity]*outcome)
	for _, o := range all {
		last[key(o)] = o
	}
	return slices.DeleteFunc(all, func(o *outcome) bool { return last[key(o)] != o })
}

// cite finds the passages that a list of items quotes.
func (p part) cite(items []item) (outcomes []*outcome) {
	texts := make([]string, len(p.lines))
	for i, l := range p.lines {
		texts[i] = l.Text
	}
	text, after := grounding.NewText(texts), 0
	for _, it := range items {
		o, passage := &outcome{text: it.Text, written: it.Text}, text.Find(it.Quote, after)
		if !passage.Found {
			o.doubt(NoPassage)
		}
		if passage.Resembles {
			after = passage.End
		} else {
			passage.First = closestLine(it.Text, p.lines)
			passage.Last = passage.First
		}
		o.time = p.lines[passage.First].Start
		o.evidence.Start, o.evidence.End = &p.lines[passage.First].Start, &p.lines[passage.Last].Start
		outcomes = append(outcomes, o)
	}
	return outcomes
}

// closestLine returns the index of the line that has most of a text's words.
func closestLine(text string, lines []Line) (at int) {
	words, best := grounding.Keys(text), 0
	for i, l := range lines {
		score, said := 0, grounding.Keys(l.Speaker+" "+l.Text)
		for _, word := range words {
			if slices.Contains(said, word) {
				score += len(word)
			}
		}
		if score > best {
			best, at = score, i
		}
	}
	return at
}

// addNoted merges the model's notes with the announced decisions. A decision that is only in the notes has failed the
// check of its wording, so it is listed without an outcome.
func (w *writer) addNoted(ctx context.Context, announced, noted []*outcome) ([]*outcome, error) {
	all, unmatched := announced, slices.Clone(announced)
	for _, o := range noted {
		if !o.action {
			if i := slices.IndexFunc(unmatched, o.repeats); i >= 0 {
				unmatched = slices.Delete(unmatched, i, i+1)
				continue
			}
			subject, err := w.neutralSubject(ctx, o.written, false)
			if err != nil {
				return nil, err
			}
			o.written, o.text = subject, labelled(w.language, labelsFor(w.language).unconfirmed, subject)
			o.doubt(Unconfirmed)
		}
		all = append(all, o)
	}
	slices.SortStableFunc(all, byTime)
	return all, nil
}

// repeats reports whether a noted decision has the passage of an announced one, and a word of its subject.
func (o *outcome) repeats(announced *outcome) bool {
	overlaps := *o.evidence.Start <= *announced.evidence.End && *announced.evidence.Start <= *o.evidence.End
	return overlaps && shared(stems(o.written), stems(announced.written)) > 0
}

func byTime(a, b *outcome) int { return cmp.Compare(a.time, b.time) }
