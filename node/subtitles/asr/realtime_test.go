package asr

import (
	"net/http"
	"slices"
	"testing"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"
)

// serveRealtime follows vLLM: it needs a model, and only transcribes after a first commit.
func serveRealtime(w http.ResponseWriter, r *http.Request) {
	conn, err := websocket.Accept(w, r, nil)
	if err != nil {
		return
	}
	defer conn.CloseNow()
	send := func(kind, key, value string) {
		_ = wsjson.Write(r.Context(), conn, map[string]string{"type": kind, key: value})
	}
	send("session.created", "id", "1")
	valid, started, size, tokens := false, false, 0, []string{"", " Bon", "jour", " à", " tous."}
	for {
		var e struct {
			Type, Model string
			Audio       []byte
			Final       bool
		}
		switch err := wsjson.Read(r.Context(), conn, &e); {
		case err != nil:
			return
		case e.Type == "session.update":
			valid = e.Model == "voxtral" && r.Header.Get("Authorization") == "Bearer "+testKey
		case e.Type == "input_audio_buffer.append" && started && e.Audio[0] == 1000%256:
			if size += len(e.Audio); len(tokens) > 0 {
				send("transcription.delta", "delta", tokens[0])
				tokens = tokens[1:]
			}
		case e.Type == "input_audio_buffer.commit" && valid && !e.Final:
			started = true
		case e.Final && size == 2*realtimeRate:
			send("transcription.done", "text", " Bonjour à tous.")
		default:
			send("error", "error", "refused")
		}
	}
}

func TestRealtime(t *testing.T) {
	var partial []string
	c := connect(t, Options{API: Realtime, Model: "voxtral"}, serveRealtime)
	got, err := c.Transcribe(t.Context(), Request{Audio: oneSecond(), Partial: func(text string) { partial = append(partial, text) }})
	if err != nil || got.Segments[0].Text != "Bonjour à tous." || !slices.Equal(partial, []string{"Bonjour", "Bonjour à"}) {
		t.Errorf("got %v after %q: %v", got, partial, err)
	}
	if check(t.Context(), connect(t, Options{API: Realtime, Model: "other"}, serveRealtime)) == nil {
		t.Error("the server's error was ignored")
	}
}
