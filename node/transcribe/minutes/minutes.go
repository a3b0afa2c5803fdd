// Package minutes writes the minutes of a meeting with an OpenAI-compatible chat server.
//
// The transcript is read in parts that fit the model's context. The decisions and actions of all parts are listed in
// order, so that a long meeting loses none. The parts' summaries are summarised until one remains.
//
// What participants say can mislead a model. The model therefore has no tools, and its output is only ever used as text.
package minutes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"maille/node/transcribe/endpoint"
	"maille/node/transcribe/languages"
	"maille/node/transcribe/plaintext"
)

const (
	defaultContextTokens = 4096
	// minContextTokens leaves room for the instructions, a few minutes of speech and the answer.
	minContextTokens = 2048
	// instructionTokens is reserved for the instructions and the chat template.
	instructionTokens = 400
	// maxPartTokens is about 20 minutes of speech, whose decisions and actions fit in maxItems.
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
	Dial          endpoint.Dialer
}

// Line is an utterance of the transcript.
type Line struct{ Speaker, Text string }

// Minutes is the result. Its strings have passed through plaintext.Line.
type Minutes struct {
	MachineWritten bool     `json:"machine_written"`
	Model          string   `json:"model,omitempty"`
	Language       string   `json:"language,omitempty"`
	Summary        string   `json:"summary"`
	Decisions      []string `json:"decisions"`
	Actions        []string `json:"actions"`
}

// Client is safe for concurrent use.
type Client struct {
	server                   *endpoint.Endpoint
	model                    string
	partTokens, answerTokens int
}

// New returns a client. It does not connect.
func New(o Options) (*Client, error) {
	size := cmp.Or(o.ContextTokens, defaultContextTokens)
	if size < minContextTokens {
		return nil, fmt.Errorf("a context of %d tokens is too small; use at least %d", size, minContextTokens)
	}
	server, err := endpoint.New(o.URL, o.Key, o.Dial, "http", "https")
	if err != nil {
		return nil, err
	}
	answer := min(size/3, maxAnswerTokens)
	return &Client{server: server, model: o.Model, answerTokens: answer, partTokens: min(size-answer-instructionTokens, maxPartTokens)}, nil
}

// Close closes the idle connections.
func (c *Client) Close() { c.server.Close() }

// Check requests one token, which tests the URL, the key and the model.
func (c *Client) Check(ctx context.Context) error {
	_, err := c.complete(ctx, chatRequest{Messages: []message{{"user", "Hello"}}, MaxTokens: 1})
	return err
}

// Write returns the minutes in the language with the given BCP 47 tag, or in that of the transcript if it is empty.
func (c *Client) Write(ctx context.Context, language string, lines []Line) (Minutes, error) {
	var transcript []string
	for _, l := range lines {
		if text := plaintext.Line(l.Text, len(l.Text)); text != "" {
			transcript = append(transcript, plaintext.Line(l.Speaker, maxNameSize)+": "+text)
		}
	}
	if len(transcript) == 0 {
		return Minutes{}, ErrEmpty
	}
	w := writer{client: c, language: languages.Code(language), partTokens: c.partTokens}
	parts, err := w.read(ctx, takeNotes, transcript)
	if err != nil {
		return Minutes{}, err
	}
	var decisions, actions []string
	for _, p := range parts {
		decisions, actions = append(decisions, p.Decisions...), append(actions, p.Actions...)
	}
	for len(parts) > 1 {
		summaries := make([]string, len(parts))
		for i, p := range parts {
			summaries[i], _ = splitTokens(p.Summary, w.partTokens/2-1) // two fit in a part, so each round halves their number
		}
		if parts, err = w.read(ctx, mergeSummaries, summaries); err != nil {
			return Minutes{}, err
		}
	}
	return Minutes{
		MachineWritten: true, Model: plaintext.Line(c.model, maxNameSize), Language: w.language,
		Summary: parts[0].Summary, Decisions: distinct(decisions), Actions: distinct(actions),
	}, nil
}

// writer holds what one call of Write has learned about the meeting and the server.
type writer struct {
	client     *Client
	language   string
	partTokens int
	noSchema   bool // the server refuses response_format
}

// read performs a task on each part of lines. Token counts are estimates, so it continues with smaller parts if a
// request or its answer does not fit.
func (w *writer) read(ctx context.Context, t task, lines []string) (parts []notes, err error) {
	for text := strings.Join(lines, "\n"); text != ""; {
		part, rest := splitTokens(text, w.partTokens)
		n, err := w.ask(ctx, t, part)
		if half := countTokens(part) / 2; half >= minPartTokens && (endpoint.BadRequest(err) || errors.Is(err, errTruncated)) {
			w.partTokens = half
			continue
		}
		if err != nil {
			return nil, err
		}
		w.language = cmp.Or(w.language, languages.Code(n.Language))
		parts, text = append(parts, n), rest
	}
	return parts, nil
}

// distinct returns the non-empty items without repetitions. It never returns nil, which JSON would show as null.
func distinct(items []string) []string {
	out, seen := []string{}, map[string]bool{"": true}
	for _, item := range items {
		if key := strings.ToLower(item); !seen[key] {
			out, seen[key] = append(out, item), true
		}
	}
	return out
}
