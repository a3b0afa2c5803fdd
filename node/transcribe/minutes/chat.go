package minutes

import (
	"context"
	"encoding/json"
	"errors"
	"time"
)

// requestTimeout allows for a server without a GPU, which writes a few tokens a second.
const requestTimeout = 5 * time.Minute

type message struct {
	Role    string  `json:"role"`
	Content content `json:"content"`
}

type chatRequest struct {
	Model          string    `json:"model,omitempty"`
	Messages       []message `json:"messages"`
	MaxTokens      int       `json:"max_tokens"`
	Temperature    float64   `json:"temperature"`
	ResponseFormat any       `json:"response_format,omitempty"`
}

type choice struct {
	Message      message `json:"message"`
	FinishReason string  `json:"finish_reason"`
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
