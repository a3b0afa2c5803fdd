package drafting

import (
	"slices"
	"strings"

	"maille/node/minutes/cues"
	"maille/node/transcripts/transcript"
)

// Doubt is why a host should review an item. The values appear in JSON.
type Doubt string

const (
	// NoPassage means that the model's quotation is not in the transcript.
	NoPassage Doubt = "no_passage"
	// Unmatched means that the item has a name, a figure or a date that nobody said.
	Unmatched Doubt = "unmatched"
	// Unconfirmed means that the passage exists, but may not say what the item does.
	Unconfirmed Doubt = "unconfirmed"
)

// Evidence ties a decision or an action to the transcript. It has no quotation, because minutes are shared more widely
// than their transcript, and a host can remove words from that.
type Evidence struct {
	// Start and End are the starts of the passage's first and last lines. They are nil if it is unknown.
	Start *transcript.Seconds `json:"start,omitempty"`
	End   *transcript.Seconds `json:"end,omitempty"`
	Doubt Doubt               `json:"doubt,omitempty"`
	// Unmatched quotes the item.
	Unmatched []string `json:"unmatched,omitempty"`
}

// reviewed returns the evidence without its doubt.
func (e Evidence) reviewed() Evidence { return Evidence{Start: e.Start, End: e.End} }

// Item is a decision or an action.
type Item struct {
	Entry
	Evidence
}

// items joins the lists of stored minutes. Releases before v1.2.0 stored no times, and v1.3.0 no evidence.
func items(texts []string, times []transcript.Seconds, evidence []Evidence) []Item {
	all := make([]Item, len(texts))
	for i, text := range texts {
		all[i].Text = text
		if i < len(times) {
			all[i].Time = times[i]
		}
		if i < len(evidence) {
			all[i].Evidence = evidence[i]
		}
	}
	return all
}

// DecisionItems returns the decisions with their evidence.
func (m *Minutes) DecisionItems() []Item {
	return items(m.Decisions, m.DecisionTimes, m.DecisionEvidence)
}

// ActionItems returns the actions with their evidence.
func (m *Minutes) ActionItems() []Item { return items(m.Actions, m.ActionTimes, m.ActionEvidence) }

// LacksOutcome reports whether the text of a decision starts with a label that leaves its outcome open.
func (m *Minutes) LacksOutcome(text string) bool {
	g := guides[m.Language]
	return strings.HasPrefix(text, labelsFor(m.Language).unconfirmed) ||
		g != nil && strings.HasPrefix(text, g.outcomes[cues.Vote])
}

// Approve notes that a host has read the minutes, which settles all doubts.
func (m *Minutes) Approve() {
	m.Approved, m.Unreconciled, m.SummaryUnmatched = true, false, nil
	for _, list := range [][]Evidence{m.DecisionEvidence, m.ActionEvidence} {
		for i, e := range list {
			list[i] = e.reviewed()
		}
	}
}

// keepEvidence returns the evidence for corrected entries. An entry keeps its time in an editor, and so its passage.
// It keeps its doubt unless the host has changed its text.
func keepEvidence(before []Item, after []Entry) (evidence []Evidence) {
	unchanged, byTime := make(map[Entry]Evidence), make(map[transcript.Seconds]Evidence)
	for _, item := range slices.Backward(before) {
		unchanged[item.Entry] = item.Evidence
		if item.Time != 0 { // that of an entry that a host adds
			byTime[item.Time] = item.reviewed()
		}
	}
	for _, entry := range after {
		e, found := unchanged[entry]
		if !found {
			e = byTime[entry.Time]
		}
		evidence = append(evidence, e)
	}
	if !slices.ContainsFunc(evidence, func(e Evidence) bool { return e.Start != nil || e.Doubt != "" }) {
		return nil
	}
	return evidence
}
