package feed

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"sync"

	"maille/mesh"
	"maille/node/limits/rejection"
)

// maxRelayConnections limits the connections to the relay of an MP4 file. ffmpeg needs two per input while it seeks.
const maxRelayConnections = 8

// withRelay calls use with an address at which ffmpeg can seek in the file. It belongs to a loopback server that relays range
// requests for this one URL, under a secret path, and never answers with a redirect.
func (p *puller) withRelay(ctx context.Context, use func(ctx context.Context, address string) error) error {
	socket, err := mesh.OS.Listen("tcp", "127.0.0.1:0") // ffmpeg is on the host's network
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	path := "/" + rand.Text()
	server := &http.Server{ReadHeaderTimeout: responseTimeout, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != path {
			http.NotFound(w, r)
			return
		}
		_ = p.unit.Do(func() {
			if err := p.relayRange(w, r); err != nil && r.Context().Err() == nil {
				cancel(err)
			}
		})
	})}
	var serving sync.WaitGroup
	p.unit.Go(&serving, func() { _ = server.Serve(rejection.Listen(socket, maxRelayConnections, 0, nil)) })
	defer serving.Wait()
	defer server.Close()
	defer cancel(nil)
	return use(ctx, "http://"+socket.Addr().String()+path)
}

// relayRange answers one request of ffmpeg. It returns an error if the download fails.
func (p *puller) relayRange(w http.ResponseWriter, r *http.Request) error {
	response, err := p.client.Get(r.Context(), p.url, r.Header.Get("Range"), resumeTimeout)
	if errors.Is(err, statusError(http.StatusRequestedRangeNotSatisfiable)) {
		w.WriteHeader(http.StatusRequestedRangeNotSatisfiable)
		return nil
	}
	if err != nil {
		return err
	}
	defer response.Body.Close()
	for _, name := range []string{"Content-Length", "Content-Range"} {
		if value := response.Header.Get(name); value != "" {
			w.Header().Set(name, value)
		}
	}
	w.WriteHeader(response.StatusCode)
	for buffer := make([]byte, 32<<10); ; { // io.Copy would not say which side failed, and ffmpeg hangs up to seek
		n, err := response.Body.Read(buffer)
		if _, hungUp := w.Write(buffer[:n]); hungUp != nil || err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
