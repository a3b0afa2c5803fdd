package main

import (
	"bytes"
	"io"
	"net/http"
	"sync"
	"time"
)

// usage describes the nodes' requests in one language.
type usage struct {
	pending    int
	audio      time.Duration
	serverTime time.Duration // of the request that ended last
}

// meter is a proxy between the nodes and the speech server.
type meter struct {
	mu     sync.Mutex // guards usages
	usages map[string]usage
}

func (m *meter) usage(language string) usage {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.usages[language]
}

func (m *meter) update(language string, change func(*usage)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.usages == nil {
		m.usages = make(map[string]usage)
	}
	u := m.usages[language]
	change(&u)
	m.usages[language] = u
}

func (m *meter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // FormFile reports a truncated body
	r.Body = io.NopCloser(bytes.NewReader(body))
	_, file, err := r.FormFile("file")
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	language, start := r.FormValue("language"), time.Now()
	m.update(language, func(u *usage) {
		u.pending++
		u.audio += time.Duration(file.Size/2) * time.Second / speechRate
	})
	defer m.update(language, func(u *usage) {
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
