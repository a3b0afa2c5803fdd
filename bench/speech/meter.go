package main

import (
	"bytes"
	"io"
	"net/http"
	"sync"
	"time"

	"maille/node/subtitles/asr"
)

// usage describes the nodes' requests.
type usage struct {
	pending    int
	audio      time.Duration // of whole utterances
	previews   time.Duration
	serverTime time.Duration // of the request that ended last
}

// meter is a proxy between the nodes and the speech server.
type meter struct {
	mu      sync.Mutex // guards current
	current usage
}

func (m *meter) usage() usage {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.current
}

func (m *meter) update(change func(*usage)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.current)
}

func (m *meter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // FormFile reports a truncated body
	r.Body = io.NopCloser(bytes.NewReader(body))
	_, file, err := r.FormFile("file")
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	start := time.Now()
	m.update(func(u *usage) {
		u.pending++
		if length := time.Duration(file.Size/2) * time.Second / speechRate; file.Filename == asr.PreviewFile {
			u.previews += length
		} else {
			u.audio += length
		}
	})
	defer m.update(func(u *usage) {
		u.pending--
		u.serverTime = time.Since(start)
	})
	resp, err := http.Post(loopback+speechPort+r.URL.Path, r.Header.Get("Content-Type"), bytes.NewReader(body))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer resp.Body.Close()
	w.WriteHeader(resp.StatusCode)
	_, _ = io.Copy(w, resp.Body)
}
