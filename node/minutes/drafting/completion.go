package drafting

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"maille/node/models/endpoint"
	"maille/relay/fault"
)

const (
	// firstTokenTimeout allows for a server without a GPU, which reads the whole prompt before its first token, and for
	// one that does not stream. Headers, comments and empty events do not end it: llama.cpp sends them beforehand.
	firstTokenTimeout = time.Hour
	// stallTimeout limits the wait for each further token. A server can pause one answer to read another's prompt.
	stallTimeout = 15 * time.Minute
	// maxAnswerSize is over ten times what maxAnswerTokens can hold, in bytes.
	maxAnswerSize = 1 << 20
)

var (
	errNoAnswer     = errors.New("the server did not start its answer within an hour; use a faster model or server")
	errStalled      = errors.New("the server stopped in the middle of its answer; see its log")
	errNoCompletion = errors.New("the response contains no completion; see the server's log")
)

// chunk is an event of a streamed completion, or a whole completion.
type chunk struct {
	Choices []struct {
		choice
		Delta *struct {
			Content json.RawMessage
			// llama.cpp and vLLM send a model's thoughts in these fields.
			ReasoningContent json.RawMessage `json:"reasoning_content"`
			Reasoning        json.RawMessage
		}
	}
}

// completion assembles an answer from chunks.
type completion struct {
	text         strings.Builder
	finishReason string
	started      bool // a chunk has had a choice
	words        wordCounter
}

// add reports whether the chunk has a token, of the answer or of the model's thoughts.
func (c *completion) add(data []byte) (hasToken bool, err error) {
	var event chunk
	if json.Unmarshal(data, &event) != nil {
		return false, endpoint.ErrFormat
	}
	if len(event.Choices) == 0 { // usage statistics
		return false, nil
	}
	first := event.Choices[0]
	text := first.Message.Content
	if d := first.Delta; d != nil {
		for _, field := range []json.RawMessage{d.ReasoningContent, d.Reasoning} {
			var thoughts string
			if json.Unmarshal(field, &thoughts) == nil && thoughts != "" {
				c.words.add(thoughts)
				hasToken = true
				break // vLLM can send both
			}
		}
		text = ""
		if d.Content != nil && json.Unmarshal(d.Content, &text) != nil {
			return false, endpoint.ErrFormat
		}
		hasToken = hasToken || strings.HasPrefix(string(d.Content), "[{") // Mistral's thoughts, which content omits
	}
	if c.text.Len()+len(text) > maxAnswerSize {
		return false, fmt.Errorf("the answer is larger than %d bytes", maxAnswerSize)
	}
	c.text.WriteString(string(text))
	c.words.add(string(text))
	c.started = true
	if first.FinishReason != "" {
		c.finishReason = first.FinishReason
	}
	return hasToken || text != "", nil
}

// complete sends one request, and waits for as long as the answer progresses.
func (w *writer) complete(ctx context.Context, r chatRequest) (choice, error) {
	r.Model = w.client.model
	body, err := json.Marshal(r)
	if err != nil {
		return choice{}, err
	}
	request, cancel := context.WithCancel(ctx)
	defer cancel()
	var unit *fault.Unit // nil recovers nothing, and cancel cannot panic
	watchdog, timeout := unit.AfterFunc(firstTokenTimeout, cancel), errNoAnswer
	defer watchdog.Stop()

	var answer completion
	earlierWords := w.progress.Words
	w.report(true, earlierWords)
	err = w.client.server.Stream(request, "/chat/completions", body, func(data []byte) error {
		hasToken, err := answer.add(data)
		if hasToken {
			watchdog.Reset(stallTimeout)
			timeout = errStalled
			w.report(false, earlierWords+answer.words.count)
		}
		return err
	})
	switch {
	case err == nil && !answer.started:
		return choice{}, errNoCompletion
	case err == nil, answer.finishReason != "": // some servers omit the last event
		return choice{Message: message{Content: content(answer.text.String())}, FinishReason: answer.finishReason}, nil
	case ctx.Err() != nil:
		return choice{}, context.Cause(ctx)
	case request.Err() != nil:
		return choice{}, timeout
	}
	return choice{}, err
}
