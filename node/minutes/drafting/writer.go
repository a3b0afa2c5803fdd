package drafting

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"maille/node/minutes/cues"
	"maille/node/util/languages"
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
	// unreconciled is as in Minutes.
	unreconciled bool
	// failing means that the last closed question has failed despite its retries.
	failing bool
}

func (c *Client) newWriter(language string, lines []Line) *writer {
	language = cmp.Or(languages.Code(language), cues.Detect(textOf(lines)))
	return &writer{client: c, language: language, partTokens: c.partTokens, progress: Progress{Stage: Notes}}
}

func (w *writer) guided() bool { return w.client.guided && guides[w.language] != nil }

// readMeeting returns the outcomes in order, and a summary of each part.
func (w *writer) readMeeting(ctx context.Context, lines []Line) (outcomes []*outcome, summaries []string, err error) {
	if w.guided() {
		return w.readAnnounced(ctx, lines, true)
	}
	parts, err := w.read(ctx, takeNotes, lines)
	if err != nil {
		return nil, nil, err
	}
	if guides[w.language] != nil {
		if outcomes, _, err = w.readAnnounced(ctx, lines, false); err != nil {
			return nil, nil, err
		}
	}
	if outcomes, err = w.addNoted(ctx, outcomes, outcomesOf(parts)); err != nil {
		return nil, nil, err
	}
	if w.client.guided { // a small model in another language
		for _, o := range outcomes {
			o.doubt(Unconfirmed)
		}
		w.unreconciled = len(outcomes) > 1
		return outcomes, summariesOf(parts), nil
	}
	w.progress.Stage = Reconciliation
	if err = w.reconcile(ctx, outcomes); tooLong(err) || unusable(err) {
		w.unreconciled, err = true, nil
	}
	return outcomes, summariesOf(parts), err
}

func (w *writer) summarise(ctx context.Context, summaries []string) (string, error) {
	merge := mergeSummaries
	if w.guided() {
		merge = guides[w.language].overviewTask()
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
