package drafting

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"maille/node/minutes/cues"
)

const (
	// maxExcerptTokens is about five minutes of speech. A small model overlooks more in a longer text.
	maxExcerptTokens = 2000
	// minSummaryTokens is the size below which a decision says enough about its excerpt.
	minSummaryTokens = 900
	// leadSentences precede a task at the start of an excerpt, which often refers to the decision before it.
	leadSentences = 4
)

// guidedReader finds decisions and tasks by their cues, and asks the model what each is about. The owner of a promise
// comes from the transcript, so the model cannot reassign it.
type guidedReader struct {
	*writer
	guide     *guide
	sentences []sentence
	outcomes  []*outcome
	// summaries has one for each excerpt so far. Those from undecided on follow the last decision.
	summaries []string
	undecided int
}

// readAnnounced returns the decisions that package cues finds. With everything, it also returns the tasks and the
// summaries, which otherwise come from the model's notes.
func (w *writer) readAnnounced(ctx context.Context, lines []Line, everything bool) ([]*outcome, []string, error) {
	r := guidedReader{writer: w, guide: guides[w.language], sentences: prepare(lines, w.language)}
	if everything {
		w.progress.Part, w.progress.Parts = 1, 1 // until the excerpts are known
	}
	rulings, err := w.rule(ctx, r.sentences)
	if err != nil {
		return nil, nil, err
	}
	limit := min(maxExcerptTokens, w.partTokens-3*maxSentenceTokens) // the rest is for a sentence and the context
	excerpts := excerptsOf(r.sentences, rulings, cues.For(w.language).Tasks(textsOf(r.sentences)), max(limit, minPartTokens))
	for i, e := range excerpts {
		if everything {
			w.progress.Part, w.progress.Parts = i+1, len(excerpts)
			err = r.readExcerpt(ctx, e)
		} else {
			_, err = r.readDecisions(ctx, e)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	return r.outcomes, slices.DeleteFunc(r.summaries, func(s string) bool { return s == "" }), nil
}

// readExcerpt asks its questions in the order of the text, so that each request extends the one before.
func (r *guidedReader) readExcerpt(ctx context.Context, e excerpt) error {
	for _, m := range e.tasks {
		first := e.first
		if m.First-first < leadSentences {
			first = max(m.First-leadSentences, 0)
		}
		if err := r.readTask(ctx, m, first); err != nil {
			return err
		}
	}
	summary, err := r.readDecisions(ctx, e)
	if err != nil {
		return err
	}
	if len(e.decisions) > 0 {
		r.undecided = len(r.summaries) + 1
	}
	if text := dialogue(r.sentences[e.first : e.last+1]); summary == "" || countTokens(text) >= minSummaryTokens {
		n, err := r.askOrSkip(ctx, r.guide.summaryTask(), text)
		if err != nil {
			return err
		}
		summary = strings.TrimSpace(n.Summary + " " + summary)
	}
	r.summaries = append(r.summaries, summary)
	return nil
}

// recall says how a long discussion started, since its vote often names no more than a number. It follows the text, so
// that the request for a summary can omit it and still use the prompt cache.
func (r *guidedReader) recall() string {
	if r.undecided == len(r.summaries) {
		return ""
	}
	earlier, _ := splitTokens(r.summaries[r.undecided], maxSentenceTokens)
	return "\n(" + labelled(r.language, r.guide.earlier, earlier) + ")"
}

// askOrSkip returns empty notes if the model's answers are unusable, so that one excerpt cannot fail an hour's work.
func (r *guidedReader) askOrSkip(ctx context.Context, t task, text string) (notes, error) {
	n, err := r.askWithRetries(ctx, t, text, func(error) bool { return false })
	if unusable(err) || tooLong(err) {
		return notes{}, nil
	}
	return n, err
}

// readDecisions lists the decisions that end an excerpt, and returns their subjects.
func (r *guidedReader) readDecisions(ctx context.Context, e excerpt) (string, error) {
	var subjects []string
	for _, d := range e.decisions {
		subject, err := r.subjectOf(ctx, e, d)
		if err != nil {
			return "", err
		}
		if subject != "" {
			subjects = append(subjects, subject)
		}
		if err := r.addDecision(ctx, d, subject, e.first); err != nil {
			return "", err
		}
	}
	return strings.Join(subjects, "; "), nil
}

// subjectOf returns what a decision is about, without its outcome. It can be empty.
func (r *guidedReader) subjectOf(ctx context.Context, e excerpt, d Ruling) (string, error) {
	adopted := d.Confirmed && d.Kind != cues.Rejected
	if len(e.decisions) > 1 { // a small model would give them all the same subject
		return r.neutralSubject(ctx, d.Clause, adopted)
	}
	n, err := r.askOrSkip(ctx, r.guide.decisionTask(), dialogue(r.sentences[e.first:e.last+1])+r.recall())
	if err != nil {
		return "", err
	}
	return r.neutralSubject(ctx, n.Text, adopted)
}

func (r *guidedReader) addDecision(ctx context.Context, d Ruling, subject string, first int) error {
	earlier := r.outcomes
	if !d.Confirmed {
		label := labelsFor(r.language).unconfirmed
		if d.Kind < cues.Consent {
			label = r.guide.outcomes[d.Kind]
		}
		r.add(label, subject, d.Moment, first).doubt(Unconfirmed)
		r.unreconciled = r.unreconciled || d.Reverses
		return nil
	}
	if d.Reverses { // the model's subject can be either the cancelled decision or the new one
		subject = d.Clause
	}
	o := r.add(r.guide.outcomes[d.Kind], cmp.Or(subject, d.Clause), d.Moment, first)
	o.confirmed = true
	if !d.Reverses {
		return nil
	}
	reversed := namedBy(d.Clause, earlier)
	if reversed != nil && reversed.confirmed {
		cancelled, err := r.confirmReversal(ctx, reversed.written, r.sentences, d.Moment)
		if err != nil || cancelled {
			reversed.replacedBy = o
			return err
		}
		reversed.doubt(Unconfirmed)
	}
	o.doubt(Unconfirmed) // the host has to find what it cancels
	r.unreconciled = true
	return nil
}

func (r *guidedReader) readTask(ctx context.Context, m cues.Moment, first int) error {
	n, err := r.askOrSkip(ctx, r.guide.actionTask(m.Kind), dialogue(r.sentences[first:m.Last+1]))
	if err != nil {
		return err
	}
	owner := r.sentences[m.Last].speaker
	if m.Kind == cues.Request {
		owner = n.Owner
	}
	if before, after, found := strings.Cut(n.Text, ":"); found && strings.EqualFold(strings.TrimSpace(before), owner) {
		n.Text = strings.TrimSpace(after)
	}
	o := r.add(owner, cmp.Or(n.Text, r.sentences[m.Last].text), m, first)
	if n.Text == "" || m.Kind == cues.Request && !mentions(r.sentences[first:m.Last+1], owner) {
		o.doubt(Unconfirmed)
	}
	return nil
}

// add lists what was written about a moment, after reading from the sentence first on.
func (r *guidedReader) add(label, written string, m cues.Moment, first int) *outcome {
	start, supported := passageFor(written, r.sentences[first:m.Last+1], max(m.First-first, 0))
	o := &outcome{written: written, time: r.sentences[first+start].first, action: m.Kind.IsTask()}
	o.evidence.Start, o.evidence.End = &r.sentences[first+start].first, &r.sentences[m.Last].last
	if !supported {
		o.doubt(Unconfirmed)
	} else if !o.action {
		written = withAmount(written, r.sentences[first+start].text)
	}
	o.text = labelled(r.language, label, written)
	r.outcomes = append(r.outcomes, o)
	return o
}
