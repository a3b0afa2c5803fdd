package asr

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
)

// The messages are spelled out in MessagePack, so that the tests do not depend on the client's codec.
const (
	zero64       = "\xcb\x00\x00\x00\x00\x00\x00\x00\x00"
	readyMessage = "\x81\xa4type\xa5Ready"
	stepMessage  = "\x84\xa4type\xa4Step\xa8step_idx\x07\xa3prs\x91\xca\x3f\x00\x00\x00\xacbuffered_pcm\x00"
	endWord      = "\x82\xa4type\xa7EndWord\xa9stop_time" + zero64
	markerReply  = "\x82\xa4type\xa6Marker\xa2id\x01"
	fullMessage  = "\x82\xa4type\xa5Error\xa7message\xb0no free channels"
	errorMessage = "\x82\xa4type\xa5Error\xa7message\xa7invalid"
	frameField   = "\xa3pcm\xdc\x07\x80"  // an array of 1,920 elements
	halfScale    = "\xca\x3f\x00\x00\x00" // 0.5 as a float32
)

func wordMessage(text string) string {
	return "\x83\xa4type\xa4Word\xa4text" + string([]byte{0xa0 | byte(len(text))}) + text + "\xaastart_time" + zero64
}

// kyutaiServer passes each message to respond, and sends the messages that it returns.
func kyutaiServer(t *testing.T, respond func(message string) []string) Client {
	return connect(t, Options{API: Kyutai}, func(w http.ResponseWriter, r *http.Request) {
		conn, err := websocket.Accept(w, r, nil)
		if err != nil || r.URL.Path != "/api/asr-streaming" || r.Header.Get("kyutai-api-key") != testKey {
			t.Errorf("request for %s with %v: %v", r.URL, r.Header, err)
			return
		}
		defer conn.CloseNow()
		for replies := []string{readyMessage}; ; {
			for _, reply := range replies {
				_ = conn.Write(t.Context(), websocket.MessageBinary, []byte(reply))
			}
			kind, data, err := conn.Read(t.Context())
			if err != nil || kind != websocket.MessageBinary {
				return
			}
			replies = respond(string(data))
		}
	})
}

// delayedModel behaves like moshi-server: only audio advances it, a marker returns after delay steps, and a word a little
// later. Each frame that is not silent yields one word: the number of its samples at half scale.
func delayedModel(t *testing.T, delay int) func(string) []string {
	step, due := 0, map[int][]string{}
	return func(m string) []string {
		if strings.Contains(m, "\xa4type\xa6Marker") && strings.Contains(m, "\xa2id\x01") {
			due[step+delay] = append(due[step+delay], markerReply)
			return nil
		}
		if m[0] != 0x82 || !strings.Contains(m, "\xa4type\xa5Audio") || !strings.Contains(m, frameField) {
			// The client closes while it still sends silence, and coder/websocket can return the truncated
			// message without an error. This reply fails only a client that is still connected.
			t.Logf("unexpected message of %d bytes: %.40q", len(m), m)
			return []string{errorMessage}
		}
		step++
		if n := strings.Count(m, halfScale); n > 0 {
			if step <= kyutaiRate/kyutaiFrameSize {
				t.Error("speech within the first second")
			}
			due[step+delay+2] = []string{wordMessage(fmt.Sprint(n)), endWord}
		}
		return append(due[step], stepMessage)
	}
}

func TestKyutaiStreams(t *testing.T) {
	for _, delay := range []int{6, 32} {
		synctest.Test(t, func(t *testing.T) {
			var audio Audio
			audio.Append(slices.Repeat([]int16{1 << 14}, 100))
			go func() {
				for range 150 {
					time.Sleep(20 * time.Millisecond)
					audio.Append(make([]int16, kyutaiRate/50))
				}
				audio.Append([]int16{1 << 14, 1 << 14})
				audio.Close()
			}()
			var partials []string
			start := time.Now()
			got, err := kyutaiServer(t, delayedModel(t, delay)).Transcribe(t.Context(), Request{Audio: &audio, Partial: func(text string) {
				partials = append(partials, fmt.Sprint(text, " at ", time.Since(start)))
			}})
			want := []string{fmt.Sprint("100 at ", time.Duration(delay+3)*80*time.Millisecond), "100 2 at 3s"}
			if err != nil || !slices.Equal(partials, want) || len(got.Segments) != 1 || got.Segments[0].Text != "100 2" {
				t.Errorf("got %v, %v after %q, want %q", got, err, partials, want)
			}
			again, err := kyutaiServer(t, delayedModel(t, delay)).Transcribe(t.Context(), Request{Audio: &audio})
			if err != nil || !slices.Equal(again.Segments, got.Segments) {
				t.Errorf("a retry got %v, %v", again, err)
			}
		})
	}
}

func TestKyutaiFailsWhileAudioIsOpen(t *testing.T) {
	for reply, want := range map[string]string{
		fullMessage: "batch_size", "\xc1": "format", stepMessage: "timeout",
		markerReply + strings.Repeat("\x00", messageLimit): "unexpected response",
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var audio Audio
			audio.Append(make([]int16, kyutaiFrameSize))
			_, err := kyutaiServer(t, func(string) []string { return []string{reply} }).Transcribe(ctx, Request{Audio: &audio})
			if err == nil || !strings.Contains(err.Error(), want) || errors.Is(err, ErrRejected) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}

func FuzzKyutai(f *testing.F) {
	for _, m := range []string{stepMessage, fullMessage, wordMessage("oui"), "\x81\xa4text\xdb\x7f\xff\xff\xff", "\x81\xa1x\xdd\x7f\xff\xff\xff"} {
		f.Add([]byte(m))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if m, err := parseKyutai(data); err == nil && len(m.Text) > len(data) {
			t.Errorf("%d bytes of text from a message of %d", len(m.Text), len(data))
		}
	})
}
