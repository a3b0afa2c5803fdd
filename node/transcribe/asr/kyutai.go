package asr

import (
	"context"
	"errors"
	"net/http"
	"sync"

	"github.com/coder/websocket"
	"github.com/hashicorp/go-msgpack/v2/codec"

	"maille/node/transcribe/endpoint"
	"maille/node/transcribe/languages"
	"maille/node/util/redact"
)

// The protocol is defined by rust/moshi-server/src/{asr,batched_asr}.rs in github.com/kyutai-labs/moshi (e6a55d2).
const (
	kyutaiPath = "/api/asr-streaming"
	kyutaiRate = 24000
	// kyutaiFrameSize is one step of the model (80 ms). The batched server reads one message per step, so it would fall
	// behind smaller messages.
	kyutaiFrameSize = 1920
	// kyutaiPadFrames of silence precede the marker, because the server sends a word only once the model has moved past it.
	kyutaiPadFrames = 4
	// kyutaiFlushFrames of silence (4 s) follow the marker. The server returns the marker after the model's delay, which
	// is 0.5 or 2.5 s, and only audio advances the model.
	kyutaiFlushFrames = 50
	// kyutaiMessageLimit is in bytes. A message from the server holds one word or a few numbers.
	kyutaiMessageLimit = 4096
)

// messagePack selects the current specification, in which strings and binary data are different types.
var messagePack = &codec.MsgpackHandle{WriteExt: true}

// kyutai opens a WebSocket for each utterance, because a connection occupies one of the server's batch slots even while
// it is silent.
type kyutai struct{ *endpoint.Endpoint }

func newKyutai(o Options) (Client, error) {
	e, err := endpoint.New(o.URL, o.Key, o.Dial, "ws", "wss", "http", "https")
	if err != nil {
		return nil, err
	}
	if e.URL.Path == "" || e.URL.Path == "/" {
		e.URL.Path = kyutaiPath
	}
	return kyutai{e}, nil
}

func (kyutai) SampleRate() int { return kyutaiRate }
func (kyutai) Streaming() bool { return true }

func (c kyutai) Transcribe(ctx context.Context, r Request) (Result, error) {
	conn, resp, err := websocket.Dial(ctx, c.URL.String(), &websocket.DialOptions{
		HTTPClient: c.HTTP, HTTPHeader: http.Header{"Kyutai-Api-Key": {c.Key}},
	})
	if err != nil {
		if resp != nil && resp.StatusCode != http.StatusSwitchingProtocols {
			return Result{}, endpoint.StatusError(resp.StatusCode)
		}
		return Result{}, redact.ConnectionError(err)
	}
	conn.SetReadLimit(kyutaiMessageLimit)

	ctx, cancel := context.WithCancel(ctx)
	var sender sync.WaitGroup
	defer func() {
		cancel()
		_ = conn.CloseNow() // a closing handshake would wait behind the remaining silence
		sender.Wait()
	}()
	// If a write fails, so does the read, which may first get the server's reason.
	r.Unit.Go(&sender, func() { _ = sendUtterance(ctx, conn, r.Audio) })

	text, err := receiveWords(ctx, conn, r.Partial)
	result := Result{Language: languages.Code(r.Language)}
	if text != "" {
		result.Segments = []Segment{{End: r.Audio.duration(kyutaiRate), Text: text}}
	}
	return result, err
}

// kyutaiRequest is an Audio or Marker message.
type kyutaiRequest struct {
	Type string    `codec:"type"`
	PCM  []float32 `codec:"pcm,omitempty"`
	ID   int64     `codec:"id,omitempty"`
}

func (m kyutaiRequest) send(ctx context.Context, conn *websocket.Conn, times int) error {
	var data []byte
	err := codec.NewEncoderBytes(&data, messagePack).Encode(m)
	for ; err == nil && times > 0; times-- {
		err = conn.Write(ctx, websocket.MessageBinary, data)
	}
	return err
}

// sendUtterance sends the audio as it grows, and then a marker that the server returns after the last word.
func sendUtterance(ctx context.Context, conn *websocket.Conn, audio *Audio) error {
	frame := kyutaiRequest{Type: "Audio", PCM: make([]float32, kyutaiFrameSize)}
	for sent := 0; ; {
		pcm, err := audio.read(ctx, sent, kyutaiFrameSize)
		if err != nil {
			return err
		}
		clear(frame.PCM)
		if len(pcm) == 0 {
			break
		}
		for i, v := range pcm {
			frame.PCM[i] = float32(v) / (1 << 15)
		}
		if err := frame.send(ctx, conn, 1); err != nil {
			return err
		}
		sent += len(pcm)
	}
	marker := kyutaiRequest{Type: "Marker", ID: 1}
	return errors.Join(frame.send(ctx, conn, kyutaiPadFrames), marker.send(ctx, conn, 1), frame.send(ctx, conn, kyutaiFlushFrames))
}

// kyutaiResponse holds the fields of Word, Marker and Error messages that are used. Ready, Step and EndWord are ignored.
type kyutaiResponse struct {
	Type    string `codec:"type"`
	Text    string `codec:"text"`
	Message string `codec:"message"`
}

func parseKyutai(data []byte) (m kyutaiResponse, err error) {
	switch {
	case codec.NewDecoderBytes(data, messagePack).Decode(&m) != nil:
		err = errors.New("the response is not in the format of Kyutai's server; check the URL")
	case m.Type == "Error" && m.Message == "no free channels":
		err = errors.New("the server has no free channels; raise its batch_size")
	case m.Type == "Error":
		err = errors.New("the server reported an error; see its log")
	}
	return m, err
}

// receiveWords returns the text that precedes the marker.
func receiveWords(ctx context.Context, conn *websocket.Conn, partial func(string)) (string, error) {
	var words, text string
	for {
		_, data, err := conn.Read(ctx)
		if err != nil {
			return "", redact.ConnectionError(err)
		}
		switch m, err := parseKyutai(data); {
		case err != nil:
			return "", err
		case m.Type == "Marker":
			return text, nil
		case m.Type == "Word" && len(words) < maxTextSize:
			words += " " + m.Text
			if text = spokenText(words, maxTextSize); text != "" && partial != nil {
				partial(text)
			}
		}
	}
}
