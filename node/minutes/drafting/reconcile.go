package drafting

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// replacement holds two line numbers.
type replacement struct{ Earlier, Later int }

var findReplaced = task{
	instructions: `You check the minutes of a meeting.
The user's message lists its decisions and tasks in order, with numbers.
Find the items that a later decision cancels or replaces. Items about different subjects never replace each other.
Answer with one JSON object whose key "replaced" is a list, which is often empty.
Each element is an object with the keys "earlier", the number of the item that no longer holds,
and "later", the number of the decision that ends it.`,
	schema:   object("replaced", list(object("earlier", `{"type":"integer"}`, "later", `{"type":"integer"}`))),
	answered: func(n notes) bool { return n.Replaced != nil },
}

// reconcile marks what the model alone takes for replaced, which is not enough to list it as such. If the outcomes do
// not fit in one request, it compares each two blocks of them.
func (w *writer) reconcile(ctx context.Context, all []*outcome) error {
	const numberTokens = 6
	all = slices.DeleteFunc(slices.Clone(all), func(o *outcome) bool { return o.replacedBy != nil })
	blocks, size := [][]*outcome{nil}, 0
	for _, o := range all {
		tokens := countTokens(o.text) + numberTokens
		if size += tokens; size > w.partTokens/2 {
			blocks, size = append(blocks, nil), tokens
		}
		blocks[len(blocks)-1] = append(blocks[len(blocks)-1], o)
	}
	if len(blocks) == 1 {
		return w.compare(ctx, all)
	}
	for i, later := range blocks {
		for _, earlier := range blocks[:i] {
			if err := w.compare(ctx, slices.Concat(earlier, later)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *writer) compare(ctx context.Context, outcomes []*outcome) error {
	replaces := func(later, earlier *outcome) bool { return !later.action && later.time > earlier.time }
	if !slices.ContainsFunc(outcomes, func(o *outcome) bool { return replaces(o, outcomes[0]) }) {
		return nil
	}
	var text strings.Builder
	for i, o := range outcomes {
		fmt.Fprintf(&text, "%d. %s\n", i+1, o.text)
	}
	n, err := w.askWithRetries(ctx, findReplaced, text.String(), func(err error) bool {
		return tooLong(err) || errors.Is(err, errFull)
	})
	for _, r := range n.Replaced {
		inOrder := 0 < r.Earlier && r.Earlier < r.Later && r.Later <= len(outcomes)
		if inOrder && replaces(outcomes[r.Later-1], outcomes[r.Earlier-1]) {
			outcomes[r.Earlier-1].doubt(Unconfirmed)
			w.unreconciled = true
		}
	}
	return err
}
