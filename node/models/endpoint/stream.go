package endpoint

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"maille/node/util/redact"
)

// maxStreamSize allows 2 KiB for each of 8,192 tokens, in bytes. llama.cpp's events have about 250.
const maxStreamSize = 16 << 20

// ErrCut is returned for a stream that ends before its last event.
var ErrCut = errors.New("the server closed the connection in the middle of its answer; see its log")

// Stream posts a JSON body like Post, and calls receive with the data of each server-sent event until "[DONE]".
// A response that is one JSON object, from a server that does not stream, counts as one event.
// An error event is returned as a StatusError. The data is only valid during the call.
func (e *Endpoint) Stream(ctx context.Context, path string, body []byte, receive func(data []byte) error) error {
	// llama.cpp closes the connection after a stream without saying so, which would fail the next request.
	resp, err := e.send(ctx, path, "application/json", body, false)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	limited := &io.LimitedReader{R: resp.Body, N: maxStreamSize + 1}
	err = readAnswer(bufio.NewReader(limited), receive)
	if err != nil && limited.N == 0 {
		return fmt.Errorf("the response is larger than %d bytes", maxStreamSize)
	}
	return err
}

// readAnswer distinguishes the formats by their first byte, because the Content-Type of proxies is unreliable.
func readAnswer(r *bufio.Reader, receive func([]byte) error) error {
	for {
		first, err := r.Peek(1)
		switch {
		case errors.Is(err, io.EOF):
			return ErrFormat
		case err != nil:
			return readError(err)
		case first[0] == '{':
			data, err := readResponse(r)
			if err != nil {
				return err
			}
			return dispatch(data, receive)
		case len(bytes.TrimSpace(first)) > 0:
			return readEvents(r, receive)
		}
		_, _ = r.Discard(1) // some servers send white space to keep the connection open
	}
}

// readEvents takes each data line as an event, as OpenAI-compatible servers never split their JSON. It skips comments,
// which llama.cpp sends every 30 s while it reads the prompt.
func readEvents(r io.Reader, receive func([]byte) error) error {
	lines, isStream := bufio.NewScanner(r), false
	lines.Buffer(nil, maxResponseSize)
	for lines.Scan() {
		field, data, hasField := bytes.Cut(lines.Bytes(), []byte(":"))
		data = bytes.TrimSpace(data)
		isStream = isStream || hasField && (len(field) == 0 || string(field) == "data")
		switch {
		case string(field) == "error": // older builds of llama.cpp
			return eventError(data)
		case string(field) != "data" || len(data) == 0:
			continue
		case string(data) == "[DONE]":
			return nil
		}
		err := dispatch(data, receive)
		if errors.Is(err, ErrFormat) && !json.Valid(data) && bytes.HasPrefix(data, []byte("{")) {
			return ErrCut // in the middle of a line
		}
		if err != nil {
			return err
		}
	}
	if !isStream && lines.Err() == nil {
		return ErrFormat
	}
	return readError(lines.Err())
}

func dispatch(data []byte, receive func([]byte) error) error {
	var event struct{ Error *json.RawMessage }
	if json.Unmarshal(data, &event) != nil {
		return ErrFormat
	}
	if event.Error != nil {
		return eventError(*event.Error)
	}
	return receive(data)
}

// eventError returns the status that a server would have sent if it had failed before its headers. llama.cpp and vLLM
// put it in "code".
func eventError(data []byte) error {
	var failure struct{ Code int }
	if json.Unmarshal(data, &failure) != nil || failure.Code < http.StatusBadRequest || failure.Code > 599 {
		return StatusError(http.StatusInternalServerError)
	}
	return StatusError(failure.Code)
}

// readError describes the premature end of a stream. err is nil if the server has closed it in order.
func readError(err error) error {
	switch {
	case err == nil, errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return ErrCut
	case errors.Is(err, bufio.ErrTooLong):
		return fmt.Errorf("an event is larger than %d bytes", maxResponseSize)
	}
	return redact.ConnectionError(err)
}
