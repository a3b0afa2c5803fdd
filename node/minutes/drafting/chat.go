package drafting

import (
	"context"
	"errors"
	"net/http"

	"maille/node/models/endpoint"
)

type message struct {
	Role    string  `json:"role"`
	Content content `json:"content"`
}

type chatRequest struct {
	Model       string    `json:"model,omitempty"`
	Messages    []message `json:"messages"`
	MaxTokens   int       `json:"max_tokens,omitempty"`
	Temperature float64   `json:"temperature,omitempty"`
	// MaxCompletionTokens replaces the two fields above for reasoning models, which refuse them.
	MaxCompletionTokens int  `json:"max_completion_tokens,omitempty"`
	ResponseFormat      any  `json:"response_format,omitempty"`
	Stream              bool `json:"stream,omitempty"`
}

type choice struct {
	Message      message `json:"message"`
	FinishReason string  `json:"finish_reason"`
}

// dialect holds what a server has refused.
type dialect struct{ noStream, noSchema, reasoning bool }

// dialects is in order of preference. Some servers accept a schema or stream, but not both; the schema matters more.
var dialects = []dialect{
	{},
	{noStream: true},
	{noSchema: true},
	{noSchema: true, noStream: true},
	{reasoning: true},
	{reasoning: true, noStream: true},
	{reasoning: true, noSchema: true},
	{reasoning: true, noSchema: true, noStream: true},
}

func (d dialect) avoids(refused dialect) bool {
	return (d.noStream || !refused.noStream) && (d.noSchema || !refused.noSchema) && (d.reasoning || !refused.reasoning)
}

func (d dialect) apply(r chatRequest) chatRequest {
	r.Stream = !d.noStream
	if d.noSchema {
		r.ResponseFormat = nil
	}
	if d.reasoning {
		r.MaxTokens, r.Temperature, r.MaxCompletionTokens = 0, 0, r.MaxTokens
	}
	return r
}

// negotiate repeats a refused request in the other dialects, and keeps the one that was accepted.
func (w *writer) negotiate(ctx context.Context, r chatRequest) (answer choice, err error) {
	for _, d := range dialects {
		if !d.avoids(w.dialect) {
			continue
		}
		answer, err = w.complete(ctx, d.apply(r))
		if err == nil {
			w.dialect = d
		}
		if !endpoint.BadRequest(err) {
			break
		}
	}
	return answer, err
}

// mayNotStream reports whether err can come from a server or proxy that fails to stream, instead of refusing to.
func mayNotStream(err error) bool {
	status, _ := errors.AsType[endpoint.StatusError](err)
	return status == http.StatusInternalServerError || status == http.StatusNotImplemented ||
		errors.Is(err, endpoint.ErrFormat) || errors.Is(err, errNoCompletion)
}
