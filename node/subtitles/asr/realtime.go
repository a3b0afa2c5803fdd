package asr

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"maille/node/models/endpoint"
	"maille/node/util/redact"
)

// The protocol is defined by vllm/entrypoints/openai/realtime/connection.py in github.com/vllm-project/vllm (0787aaa).
const (
	realtimeRate = 16000
	// realtimeFrameSize is one step of Voxtral (80 ms).
	realtimeFrameSize = 1280
)

func newRealtime(o Options) (Client, error) {
	e, err := endpoint.New(o.URL, o.Key, o.Dial, o.Proxy, "ws", "wss", "http", "https")
	if err != nil {
		return nil, err
	}
	header := make(http.Header)
	if o.Key != "" {
		header.Set("Authorization", "Bearer "+o.Key)
	}
	send := func(ctx context.Context, conn *websocket.Conn, audio *Audio) error {
		return sendRealtime(ctx, conn, audio, o.Model)
	}
	return stream{e, realtimeRate, header, send, receiveRealtime}, nil
}

// sendRealtime commits twice: once to start the transcription, and once to end the audio.
func sendRealtime(ctx context.Context, conn *websocket.Conn, audio *Audio, model string) error {
	send := func(kind, key string, value any) error {
		return wsjson.Write(ctx, conn, map[string]any{"type": kind, key: value})
	}
	err := errors.Join(send("session.update", "model", model), send("input_audio_buffer.commit", "final", false))
	for sent := 0; err == nil; {
		var pcm []int16
		if pcm, err = audio.read(ctx, sent, realtimeFrameSize); err != nil {
			break
		}
		if len(pcm) == 0 {
			return send("input_audio_buffer.commit", "final", true)
		}
		data, _ := binary.Append(nil, binary.LittleEndian, pcm) // fails only for types without a fixed size
		sent, err = sent+len(pcm), send("input_audio_buffer.append", "audio", data)
	}
	return err
}

func receiveRealtime(ctx context.Context, conn *websocket.Conn, partial func(string)) (string, error) {
	var text string
	for {
		_, data, err := conn.Read(ctx)
		if err != nil {
			return "", redact.ConnectionError(err)
		}
		var event struct{ Type, Delta, Text string }
		switch err := json.Unmarshal(data, &event); {
		case err != nil:
			return "", errors.New("the response is not in the format of vLLM's realtime API; check the URL")
		case event.Type == "error":
			return "", errors.New("the server reported an error; check the model, and see its log")
		case event.Type == "transcription.done":
			return spokenText(event.Text, maxTextSize), nil
		case event.Type == "transcription.delta" && len(text) < maxTextSize && partial != nil:
			text += event.Delta // a token, so the last word may be incomplete
			if words := spokenText(text[:strings.LastIndexByte(text, ' ')+1], maxTextSize); words != "" {
				partial(words)
			}
		}
	}
}
