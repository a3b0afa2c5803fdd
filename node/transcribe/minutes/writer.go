package minutes

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"maille/node/transcribe/cues"
	"maille/node/transcribe/languages"
)

// part is the model's notes on some lines.
type part struct {
	notes
	lines []Line
}

// writer holds what one call of Write has learned about the meeting and the server.
type writer struct {
	client     *Client
	language   string
	partTokens int
	dialect    dialect
	progress   Progress
	// guide is nil unless the model is guided.
	guide *guide
	// unreconciled is as in Minutes.
	unreconciled bool
}

// readMeeting returns the outcomes in order, and a summary of each part.
func (w *writer) readMeeting(ctx context.Context, lines []Line) (outcomes []*outcome, summaries []string, err error) {
	if w.client.guided {
		w.language = cmp.Or(w.language, cues.Detect(textOf(lines)))
		w.guide = guides[w.language]
	}
	if w.guide != nil {
		return w.readGuided(ctx, lines)
	}
	parts, err := w.read(ctx, takeNotes, lines)
	if err != nil {
		return nil, nil, err
	}
	outcomes = outcomesOf(parts, cues.For(w.language))
	if w.client.guided { // a small model in another language
		for _, o := range outcomes {
			o.doubt(Unconfirmed)
		}
		w.unreconciled = len(outcomes) > 1
		return outcomes, summariesOf(parts), nil
	}
	w.progress.Stage = Reconciliation
	err = w.reconcile(ctx, outcomes)
	w.unreconciled = tooLong(err) || unusable(err)
	if err != nil && !w.unreconciled {
		return nil, nil, err
	}
	return outcomes, summariesOf(parts), nil
}

func (w *writer) summarise(ctx context.Context, summaries []string) (string, error) {
	merge := mergeSummaries
	if w.guide != nil {
		merge = w.guide.overviewTask()
	}
	for len(summaries) > 1 {
		lines := make([]Line, len(summaries))
		for i, s := range summaries {
			lines[i].Text, _ = splitTokens(s, w.partTokens/2-1) // two fit in a part, so each round halves their number
		}
		parts, err := w.read(ctx, merge, lines)
		if err != nil {
			return "", err
		}
		summaries = summariesOf(parts)
	}
	if len(summaries) == 0 {
		return "", errFormat
	}
	return summaries[0], nil
}

func summariesOf(parts []part) (summaries []string) {
	for _, p := range parts {
		summaries = append(summaries, p.Summary)
	}
	return summaries
}

func textOf(lines []Line) string {
	texts := make([]string, len(lines))
	for i, l := range lines {
		texts[i] = l.String()
	}
	return strings.Join(texts, "\n")
}

// read performs a task on each part of lines. Token counts are estimates, so it continues with smaller parts if a
// request or its answer does not fit, or if a list of the answer is full.
func (w *writer) read(ctx context.Context, t task, lines []Line) (parts []part, err error) {
	text := textOf(lines)
	tokensPerByte := float64(countTokens(text)) / float64(len(text))
	for size := w.partTokens; text != ""; {
		head, rest := splitTokens(text, size)
		w.startPart(len(parts)+1, float64(len(rest))*tokensPerByte)
		half := countTokens(head) / 2
		split := func(err error) bool {
			return half >= minPartTokens && tooLong(err) || errors.Is(err, errFull) && strings.Contains(head, "\n")
		}
		n, err := w.askWithRetries(ctx, t, head, split)
		if split(err) {
			size = half
			if tooLong(err) {
				w.partTokens = half
			}
			continue
		}
		if err != nil {
			return nil, err
		}
		w.language = cmp.Or(w.language, languages.Code(n.Language))
		parts = append(parts, part{n, lines[:strings.Count(head, "\n")+1]})
		size = min(2*size, w.partTokens)
		text, lines = rest, lines[strings.Count(text[:len(text)-len(rest)], "\n"):]
	}
	return parts, nil
}
