package asr

import (
	"context"
	"net/http"
	"sync"

	"github.com/coder/websocket"

	"maille/node/models/endpoint"
	"maille/node/util/languages"
	"maille/node/util/redact"
)

// messageLimit is in bytes. The largest message from a server holds the text of an utterance, with JSON escapes.
const messageLimit = 16 * maxTextSize

// stream is the client of a streaming server. It opens a WebSocket for each utterance, because a connection occupies the
// server even while it is silent.
type stream struct {
	*endpoint.Endpoint
	rate   int
	header http.Header
	// send sends the audio as it grows, and receive returns its text.
	send    func(context.Context, *websocket.Conn, *Audio) error
	receive func(ctx context.Context, conn *websocket.Conn, partial func(string)) (string, error)
}

func (c stream) SampleRate() int { return c.rate }
func (stream) Streaming() bool   { return true }

func (c stream) Transcribe(ctx context.Context, r Request) (Result, error) {
	conn, resp, err := websocket.Dial(ctx, c.URL.String(), &websocket.DialOptions{HTTPClient: c.HTTP, HTTPHeader: c.header})
	if err != nil {
		if resp != nil && resp.StatusCode != http.StatusSwitchingProtocols {
			return Result{}, endpoint.ResponseError(resp)
		}
		return Result{}, redact.ConnectionError(err)
	}
	conn.SetReadLimit(messageLimit)

	ctx, cancel := context.WithCancel(ctx)
	var sender sync.WaitGroup
	defer func() {
		cancel()
		_ = conn.CloseNow() // a closing handshake would wait behind the remaining silence
		sender.Wait()
	}()
	// If a write fails, so does the read, which may first get the server's reason.
	r.Unit.Go(&sender, func() { _ = c.send(ctx, conn, r.Audio) })

	text, err := c.receive(ctx, conn, r.Partial)
	result := Result{Language: languages.Code(r.Language)}
	if text != "" {
		result.Segments = []Segment{{End: r.Audio.duration(c.rate), Text: text}}
	}
	return result, err
}
