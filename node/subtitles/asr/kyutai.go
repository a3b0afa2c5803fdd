package asr

import (
	"context"
	"errors"
	"net/http"

	"github.com/coder/websocket"
	"github.com/hashicorp/go-msgpack/v2/codec"

	"maille/node/models/endpoint"
	"maille/node/util/redact"
)

// The protocol is defined by rust/moshi-server/src/{asr,batched_asr}.rs in github.com/kyutai-labs/moshi (e6a55d2).
const (
	kyutaiPath = "/api/asr-streaming"
	kyutaiRate = 24000
	// kyutaiFrameSize is one step of the model (80 ms). The batched server reads one message per step, so it would fall
	// behind smaller messages.
	kyutaiFrameSize = 1920
	// kyutaiLeadFrames of silence (1 s) precede the speech. The 2.6B model was trained with them, and misses its start
	// otherwise.
	kyutaiLeadFrames = 13
	// kyutaiPadFrames of silence precede the marker, because the server sends a word only once the model has moved past it.
	kyutaiPadFrames = 4
	// kyutaiFlushFrames of silence (4 s) follow the marker. The server returns the marker after the model's delay, which
	// is 0.5 or 2.5 s, and only audio advances the model.
	kyutaiFlushFrames = 50
)

// messagePack selects the current specification, in which strings and binary data are different types.
var messagePack = &codec.MsgpackHandle{WriteExt: true}

func newKyutai(o Options) (Client, error) {
	e, err := endpoint.New(o.URL, o.Key, o.Dial, o.Proxy, "ws", "wss", "http", "https")
	if err != nil {
		return nil, err
	}
	if e.URL.Path == "" || e.URL.Path == "/" {
		e.URL.Path = kyutaiPath
	}
	return stream{e, kyutaiRate, http.Header{"Kyutai-Api-Key": {o.Key}}, sendUtterance, receiveWords}, nil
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
	if err := frame.send(ctx, conn, kyutaiLeadFrames); err != nil {
		return err
	}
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
