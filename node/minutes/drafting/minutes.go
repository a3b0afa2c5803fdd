// Package drafting writes the minutes of a meeting with an OpenAI-compatible chat server.
//
// Package cues finds the decisions by their wording, and the model says what each is about. An outcome is only stated
// if the wording and the model's answer to a closed question agree on it (confirm.go). It is then a label that this
// package writes: whatever the model writes about an outcome is removed (neutral.go).
//
// The closed question does not reveal what the wording says, and a reversal needs both checks too. Each announced
// decision thus takes two requests. Sentences of the summary and words of a subject are removed by their vocabulary,
// which is known in French, English, German, Spanish, Italian and Dutch. In other languages, a sentence stays only if the
// model answers that it states no result. Where package cues does not know the language, any model takes notes freely.
//
// The transcript is read in parts that fit the model's context. A large model also takes notes on each part, which
// give the tasks and further, unconfirmed decisions. A small model would list whatever was said as decided, so it is
// guided: package cues finds the tasks too. Either way, each item gets its passage, package grounding checks it, and
// the parts' summaries are summarised until one remains.
//
// What participants say can mislead a model. The model therefore has no tools, and its output is only ever used as text.
//
// A request that fails, stalls or loops is attempted three times, or more often as Retry-After allows. One without a
// first token after firstTokenTimeout is not repeated. Answers are streamed if the server can.
package drafting

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"maille/node/document"
	"maille/node/models/endpoint"
	"maille/node/transcripts/transcript"
)

const (
	defaultContextTokens = 4096
	// minContextTokens leaves room for the instructions, a few minutes of speech and the answer.
	minContextTokens = 2048
	// instructionTokens is reserved for the instructions and the chat template.
	instructionTokens = 400
	// maxPartTokens is about 20 minutes of speech, whose decisions and actions usually fit in maxItems.
	maxPartTokens = 6000
	// minPartTokens is the size below which a refused part is not split further.
	minPartTokens = 200
	// maxAnswerTokens leaves room for a reasoning model's thoughts.
	maxAnswerTokens = 8192
	// maxNameSize limits the names of speakers and of the model, in bytes.
	maxNameSize = 100
)

// ErrEmpty is returned for a transcript without text.
var ErrEmpty = errors.New("the transcript is empty")

// Options describes a server.
type Options struct {
	// URL is the API's base, such as http://localhost:8080/v1.
	URL, Key, Model string
	// ContextTokens is the size of the model's context. 0 means 4,096.
	ContextTokens int
	// Guided is for a model of a few billion parameters. It applies to French and English.
	Guided bool
	Dial   endpoint.Dialer
	Proxy  string // the setting outbound_proxy
	// Progress, if it is not nil, is called by Write for each change, which can be for each word. It must not block.
	Progress func(Progress)
	// Failed, if it is not nil, is called by Write for each failed attempt, which it may then retry.
	Failed func(error)
}

// Line is an utterance of the transcript.
type Line struct {
	Speaker, Text string
	Start         transcript.Seconds
	Missing       bool // it was not transcribed
}

// LinesOf returns the lines of a transcript.
func LinesOf(doc *transcript.Document) (lines []Line) {
	for _, s := range doc.Segments {
		lines = append(lines, Line{Speaker: s.Label(), Text: s.Text, Start: s.Start, Missing: s.Missing})
	}
	if doc.Truncated {
		lines = append(lines, Line{Start: transcript.Seconds(doc.Duration().Seconds()), Missing: true})
	}
	return lines
}

// spokenOf returns the lines that have text, and the starts of those that were not transcribed.
func spokenOf(lines []Line) (spoken []Line, gaps []transcript.Seconds) {
	for _, l := range lines {
		if l.Speaker, l.Text = document.Line(l.Speaker, maxNameSize), document.Line(l.Text, len(l.Text)); l.Missing {
			gaps = append(gaps, l.Start)
		} else if l.Text != "" {
			spoken = append(spoken, l)
		}
	}
	return spoken, gaps
}

func (l Line) String() string {
	if l.Speaker == "" { // a summary
		return l.Text
	}
	return l.Start.Clock() + " " + l.Speaker + ": " + l.Text
}

// Minutes is the result. Its strings have passed through document.Line.
type Minutes struct {
	MachineWritten bool `json:"machine_written"`
	// Approved means that a host has read the minutes.
	Approved     bool     `json:"approved,omitempty"`
	Participants []string `json:"participants,omitempty"`
	Model        string   `json:"model,omitempty"`
	Language     string   `json:"language,omitempty"`
	Summary      string   `json:"summary"`
	Decisions    []string `json:"decisions"`
	Actions      []string `json:"actions"`
	// SummaryUnmatched has the names, figures and dates of the summary that the transcript lacks.
	SummaryUnmatched []string `json:"summary_unmatched,omitempty"`
	// DecisionTimes and ActionTimes have a time in the transcript for each decision and action.
	DecisionTimes []transcript.Seconds `json:"decision_times,omitempty"`
	ActionTimes   []transcript.Seconds `json:"action_times,omitempty"`
	// DecisionEvidence and ActionEvidence have an element for each too.
	DecisionEvidence []Evidence `json:"decision_evidence,omitempty"`
	ActionEvidence   []Evidence `json:"action_evidence,omitempty"`
	// Superseded lists what no longer holds. It is kept, because the checks may be wrong about that.
	Superseded []Superseded `json:"superseded,omitempty"`
	// Unreconciled means that further decisions may have been superseded.
	Unreconciled bool `json:"unreconciled,omitempty"`
	// Gaps has the start of each passage that was not transcribed.
	Gaps []transcript.Seconds `json:"gaps,omitempty"`
	// Votes are added after the model has written, and corrections leave them unchanged.
	Votes []document.Vote `json:"votes,omitempty"`
}

// Superseded is a decision or action that held from Time until another decision.
type Superseded struct {
	Text  string             `json:"text"`
	Time  transcript.Seconds `json:"time"`
	Until transcript.Seconds `json:"until"`
}

func (m *Minutes) add(o *outcome) {
	switch {
	case o.replacedBy != nil:
		m.Superseded = append(m.Superseded, Superseded{o.text, o.time, o.replacedBy.time})
	case o.action:
		m.Actions, m.ActionTimes = append(m.Actions, o.text), append(m.ActionTimes, o.time)
		m.ActionEvidence = append(m.ActionEvidence, o.evidence)
	default:
		m.Decisions, m.DecisionTimes = append(m.Decisions, o.text), append(m.DecisionTimes, o.time)
		m.DecisionEvidence = append(m.DecisionEvidence, o.evidence)
	}
}

// Client is safe for concurrent use.
type Client struct {
	server                   *endpoint.Endpoint
	model                    string
	partTokens, answerTokens int
	guided                   bool
	report                   func(Progress)
	failed                   func(error)
}

// New returns a client. It does not connect.
func New(o Options) (*Client, error) {
	size := cmp.Or(o.ContextTokens, defaultContextTokens)
	if size < minContextTokens {
		return nil, fmt.Errorf("a context of %d tokens is too small; use at least %d", size, minContextTokens)
	}
	server, err := endpoint.New(o.URL, o.Key, o.Dial, o.Proxy, "http", "https")
	if err != nil {
		return nil, err
	}
	answer := min(size/3, maxAnswerTokens)
	return &Client{
		server: server, model: o.Model, guided: o.Guided, report: o.Progress, failed: o.Failed,
		answerTokens: answer, partTokens: min(size-answer-instructionTokens, maxPartTokens),
	}, nil
}

// Close closes the idle connections.
func (c *Client) Close() { c.server.Close() }

// Check requests a few tokens, which tests the URL, the key and the model.
func (c *Client) Check(ctx context.Context) error {
	r := chatRequest{Messages: []message{{"user", "Hello"}}, MaxTokens: 16, Temperature: temperature}
	w := writer{client: c, dialect: dialect{noStream: true, noSchema: true}}
	_, err := w.negotiate(ctx, r)
	return err
}

// Write returns the minutes in the language with the given BCP 47 tag, or in that of the transcript if it is empty.
// It retries each request, and continues for as long as the server makes progress.
func (c *Client) Write(ctx context.Context, language string, lines []Line) (Minutes, error) {
	m := Minutes{
		MachineWritten: true, Model: document.Line(c.model, maxNameSize), Decisions: []string{},
		Actions: []string{},
	}
	var spoken []Line
	spoken, m.Gaps = spokenOf(lines)
	if len(spoken) == 0 {
		return Minutes{}, ErrEmpty
	}
	w := c.newWriter(language, spoken)
	outcomes, summaries, err := w.readMeeting(ctx, spoken)
	if err != nil {
		return Minutes{}, err
	}
	facts := factsOf(spoken)
	for _, o := range outcomes {
		o.check(facts, w.language)
		m.add(o)
	}
	w.progress.Stage = Summary
	summary, err := w.summarise(ctx, summaries)
	if err != nil {
		return Minutes{}, err
	}
	m.Summary, err = w.neutralSummary(ctx, summary, outcomes)
	if err != nil {
		return Minutes{}, err
	}
	m.Language, m.Unreconciled, m.SummaryUnmatched = w.language, w.unreconciled, facts.Unmatched(m.Summary, w.language)
	return m, nil
}
