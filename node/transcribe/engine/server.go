package engine

import (
	"bytes"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"maille/node/transcribe/asr"
	"maille/node/transcribe/languages"
	"maille/relay/fault"
)

const (
	// maxRequestSize holds a minute of audio, which is twice what a node sends.
	maxRequestSize = 60 * sampleRate * sampleSize
	// segmentPause is the pause between two words that starts a segment, in seconds.
	segmentPause = 0.4
	readTimeout  = 30 * time.Second
)

// Listen serves the part of OpenAI's API that nodes use, on a loopback port, until Close. The key keeps the machine's
// other users out.
func (e *Engine) Listen() (url, key string, err error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", "", err
	}
	key = rand.Text()
	server := &http.Server{ReadHeaderTimeout: readTimeout, IdleTimeout: readTimeout}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte("Bearer "+key)) != 1 {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		e.serve(w, r)
	})
	fault.Critical(&e.wg, func() { _ = server.Serve(listener) })
	fault.Critical(&e.wg, func() {
		<-e.ctx.Done()
		_ = server.Close()
	})
	return "http://" + listener.Addr().String() + "/v1", key, nil
}

func (e *Engine) serve(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxRequestSize)
	pcm, ok := audioOf(r)
	if !ok {
		http.Error(w, "file must be a WAV file of at most a minute, in mono at 16 kHz", http.StatusBadRequest)
		return
	}
	words, err := e.Transcribe(r.Context(), pcm, languages.Code(r.FormValue("language")))
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_ = json.NewEncoder(w).Encode(responseOf(words, float64(len(pcm))/sampleSize/sampleRate)) // the node has gone
}

// audioOf accepts the files of asr.WAV.
func audioOf(r *http.Request) (pcm []byte, ok bool) {
	const formatAt, dataSizeAt, headerSize = 8, 40, 44
	file, _, err := r.FormFile("file")
	if err != nil {
		return nil, false
	}
	data, err := io.ReadAll(file)
	if err != nil || len(data) < headerSize || len(data)%sampleSize != 0 {
		return nil, false
	}
	return data[headerSize:], bytes.Equal(data[formatAt:dataSizeAt], asr.WAV(nil)[formatAt:dataSizeAt])
}

type segment struct {
	Start float64 `json:"start"`
	End   float64 `json:"end"`
	Text  string  `json:"text"`
}

type response struct {
	Text     string    `json:"text"`
	Segments []segment `json:"segments,omitempty"`
}

// responseOf returns verbose_json. Its last segment lasts to the end, which tells a node that no word is missing.
func responseOf(words []Word, seconds float64) (r response) {
	for i, w := range words {
		if i == 0 || w.Start-words[i-1].End >= segmentPause {
			r.Segments = append(r.Segments, segment{Start: w.Start})
		}
		last := &r.Segments[len(r.Segments)-1]
		last.Text, last.End, r.Text = last.Text+" "+w.Word, w.End, r.Text+" "+w.Word
		if i == len(words)-1 {
			last.End = seconds
		}
	}
	r.Text = strings.TrimSpace(r.Text)
	return r
}
