package drafting

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"maille/node/document"
	"maille/node/transcripts/transcript"
)

// Parse decodes the result of JSON.
func Parse(data []byte) (*Minutes, error) {
	m := new(Minutes)
	if err := json.Unmarshal(data, m); err != nil {
		return nil, fmt.Errorf("the stored minutes are damaged: %w", err)
	}
	return m, nil
}

// JSON encodes the minutes for Parse.
func (m *Minutes) JSON() []byte {
	b, _ := json.Marshal(m) // all numbers are finite
	return b
}

// Entry is a decision or an action. One that a host has added has no time.
type Entry struct {
	Text string
	Time transcript.Seconds
}

// Correction replaces the text of minutes. Empty entries are dropped.
type Correction struct {
	Summary            string
	Participants       []string
	Decisions, Actions []Entry
	Superseded         []Superseded
}

// Correct applies a correction, whose size the caller has limited. The summary keeps its paragraphs.
func (m *Minutes) Correct(c Correction) error {
	summary := document.Lines(c.Summary)
	if summary == "" {
		return errors.New("the minutes need a summary")
	}
	line := func(s string) string { return document.Line(s, len(s)) }
	entries := func(before []Item, all []Entry) (texts []string, times []transcript.Seconds, _ []Evidence) {
		texts = []string{}
		var kept []Entry
		for _, e := range all {
			if e.Text = line(e.Text); e.Text != "" {
				texts, times, kept = append(texts, e.Text), append(times, e.Time), append(kept, e)
			}
		}
		return texts, times, keepEvidence(before, kept)
	}
	corrected := func(unmatched string) bool { return !strings.Contains(summary, unmatched) }
	m.SummaryUnmatched = slices.DeleteFunc(m.SummaryUnmatched, corrected)
	m.Summary, m.Participants, m.Superseded = summary, nil, nil
	m.Decisions, m.DecisionTimes, m.DecisionEvidence = entries(m.DecisionItems(), c.Decisions)
	m.Actions, m.ActionTimes, m.ActionEvidence = entries(m.ActionItems(), c.Actions)
	for _, name := range c.Participants {
		if line(name) != "" {
			m.Participants = append(m.Participants, line(name))
		}
	}
	for _, s := range c.Superseded {
		if line(s.Text) != "" {
			m.Superseded = append(m.Superseded, Superseded{line(s.Text), s.Time, s.Until})
		}
	}
	return nil
}
