package minutes

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"maille/node/transcribe/cues"
	"maille/node/transcribe/grounding"
)

const (
	// maxExcerptTokens is about five minutes of speech. A small model overlooks more in a longer text.
	maxExcerptTokens = 2000
	// minSummaryTokens is the size below which a decision says enough about its excerpt.
	minSummaryTokens = 900
	// leadSentences precede a task at the start of an excerpt, which often refers to the decision before it.
	leadSentences = 4
)

// ownLabel is what a model puts before a subject, where the outcome belongs.
var ownLabel = regexp.MustCompile(
	`(?i)^(?:(?:d[ée]cision|objet|subject|vote) ?: *|(?:vote (?:sur|on)|adoption (?:de|of)) )`)

// guidedReader finds decisions and tasks by their cues, and asks the model only what each is about. The outcome of a
// vote and the owner of a promise come from the transcript, so the model can neither reverse nor reassign them.
type guidedReader struct {
	*writer
	guide     *guide
	sentences []sentence
	outcomes  []*outcome
	// summaries has one for each excerpt so far. Those from undecided on follow the last decision.
	summaries []string
	undecided int
}

func (w *writer) readGuided(ctx context.Context, lines []Line) (_ []*outcome, summaries []string, _ error) {
	language := cues.For(w.language)
	r := guidedReader{writer: w, guide: guides[w.language], sentences: cutAfterVotes(sentencesOf(lines), language)}
	for i, s := range r.sentences {
		r.sentences[i].text = grounding.WithDigits(s.text, w.language)
	}
	texts, speakers := textsOf(r.sentences)
	limit := min(maxExcerptTokens, w.partTokens-3*maxSentenceTokens) // the rest is for a sentence and the context
	excerpts := excerptsOf(r.sentences, language.Decisions(texts), language.Tasks(texts, speakers), limit)
	for i, e := range excerpts {
		w.progress.Part, w.progress.Parts = i+1, len(excerpts)
		if err := r.readExcerpt(ctx, e); err != nil {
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
	text, summary := dialogue(r.sentences[e.first:e.last+1]), ""
	if e.decision.Kind != cues.None {
		o, err := r.readDecision(ctx, e, text+r.recall())
		if err != nil {
			return err
		}
		summary, r.undecided = o.text, len(r.summaries)+1
	}
	if summary == "" || countTokens(text) >= minSummaryTokens {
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
	return "\n(" + r.guide.earlier + r.guide.colon + earlier + ")"
}

// askOrSkip returns empty notes if the model's answers are unusable, so that one excerpt cannot fail an hour's work.
func (r *guidedReader) askOrSkip(ctx context.Context, t task, text string) (notes, error) {
	n, err := r.askWithRetries(ctx, t, text, func(error) bool { return false })
	if unusable(err) {
		return notes{}, nil
	}
	return n, err
}

func (r *guidedReader) readDecision(ctx context.Context, e excerpt, text string) (*outcome, error) {
	n, err := r.askOrSkip(ctx, r.guide.decisionTask(), text)
	if err != nil {
		return nil, err
	}
	m := e.decision
	o := r.add(r.guide.outcomes[m.Kind], ownLabel.ReplaceAllString(n.Text, ""), m, e.first)
	if m.Kind < cues.Consent {
		o.doubt(Unconfirmed)
	}
	if m.Reverses {
		texts, _ := textsOf(r.sentences[m.First : m.Last+1])
		reverse(r.outcomes, o, strings.Join(texts, " "))
	}
	return o, nil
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
	o := r.add(owner, n.Text, m, first)
	if m.Kind == cues.Request && !mentions(r.sentences[first:m.Last+1], owner) {
		o.doubt(Unconfirmed)
	}
	return nil
}

// add lists what the model has written about a moment, after reading from the sentence first on. If it has written
// nothing, the participants' own words take its place.
func (r *guidedReader) add(label, written string, m cues.Moment, first int) *outcome {
	start, supported := passageFor(written, r.sentences[first:m.Last+1], max(m.First-first, 0))
	o := &outcome{text: written, time: r.sentences[first+start].first, action: m.Kind.IsTask()}
	o.evidence.Start, o.evidence.End = &r.sentences[first+start].first, &r.sentences[m.Last].last
	if written == "" {
		o.text = r.sentences[m.Last].text
	}
	if !supported {
		o.doubt(Unconfirmed)
	}
	o.written = o.text
	if supported && !o.action {
		o.text = withAmount(o.text, r.sentences[first+start].text)
	}
	if label != "" {
		o.text = label + r.guide.colon + o.text
	}
	r.outcomes = append(r.outcomes, o)
	return o
}
