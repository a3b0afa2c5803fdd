package feed

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"sync"

	"maille/mesh"
	"maille/node/guard"
	"maille/node/ingress/av"
	"maille/relay/fault"
)

// maxRelayConnections limits the connections to the relay of an MP4 file. ffmpeg needs two while it seeks.
const maxRelayConnections = 8

// playMP4 plays a file in which ffmpeg must seek, because its index can be at the end. ffmpeg reads it from a loopback
// server that relays range requests for this one URL, under a secret path, and never answers with a redirect.
func playMP4(ctx context.Context, unit *fault.Unit, d *downloader, u *url.URL, emit func(av.Frame) error) error {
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
		_ = unit.Do(func() {
			if err := relayRange(w, r, d, u); err != nil && r.Context().Err() == nil {
				cancel(err)
			}
		})
	})}
	var serving sync.WaitGroup
	unit.Go(&serving, func() { _ = server.Serve(guard.Listen(socket, maxRelayConnections, 0, nil)) })
	defer serving.Wait()
	defer server.Close()
	defer cancel(nil)
	played := false
	args := slices.Concat(input("http://"+socket.Addr().String()+path, "http,tcp", "mov", "-f", "mov"), copyArgs(0))
	err = demux(ctx, unit, args, nil, func(f av.Frame) error {
		played = true
		return emit(f)
	})
	if err == nil && !played {
		return errors.New("the MP4 file has no media, or its index is at the end and the server does not support range requests")
	}
	return err
}

// relayRange answers one request of ffmpeg. It returns an error if the download fails.
func relayRange(w http.ResponseWriter, r *http.Request, d *downloader, u *url.URL) error {
	response, err := d.get(r.Context(), u, r.Header.Get("Range"))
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
