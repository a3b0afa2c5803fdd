package minutes

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"maille/node/transcribe/endpoint"
)

// requestTimeout allows for a server without a GPU, which writes a few tokens a second.
const requestTimeout = 5 * time.Minute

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
	MaxCompletionTokens int `json:"max_completion_tokens,omitempty"`
	ResponseFormat      any `json:"response_format,omitempty"`
}

type choice struct {
	Message      message `json:"message"`
	FinishReason string  `json:"finish_reason"`
}

// dialect holds what a server has refused.
type dialect struct{ noSchema, reasoning bool }

// negotiate repeats a refused request in the other dialects, and returns the one that was accepted, or else known.
func (c *Client) negotiate(ctx context.Context, r chatRequest, known dialect) (answer choice, used dialect, err error) {
	for _, d := range []dialect{{}, {noSchema: true}, {reasoning: true}, {noSchema: true, reasoning: true}} {
		if known.noSchema && !d.noSchema || known.reasoning && !d.reasoning {
			continue
		}
		variant := r
		if d.noSchema {
			variant.ResponseFormat = nil
		}
		if d.reasoning {
			variant.MaxTokens, variant.Temperature, variant.MaxCompletionTokens = 0, 0, r.MaxTokens
		}
		answer, err = c.complete(ctx, variant)
		if err == nil {
			return answer, d, nil
		}
		if !endpoint.BadRequest(err) {
			break
		}
	}
	return answer, known, err
}

func (c *Client) complete(ctx context.Context, r chatRequest) (choice, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r.Model = c.model
	body, err := json.Marshal(r)
	if err != nil {
		return choice{}, err
	}
	var response struct{ Choices []choice }
	if err := c.server.Post(ctx, "/chat/completions", "application/json", body, &response); err != nil {
		return choice{}, err
	}
	if len(response.Choices) == 0 {
		return choice{}, errors.New("the response contains no completion; see the server's log")
	}
	return response.Choices[0], nil
}
