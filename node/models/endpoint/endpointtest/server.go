// Package endpointtest runs a fake speech or chat server in memory, so that it works in a synctest bubble.
package endpointtest

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"maille/relay/fault"
)

// bufferSize is that of a typical socket, in bytes.
const bufferSize = 64 << 10

// Serve runs handler until the test ends. The returned dialer connects to it, whatever the address.
func Serve(t testing.TB, handler http.HandlerFunc) func(context.Context, string, string) (net.Conn, error) {
	listener, server := bufconn.Listen(bufferSize), &http.Server{Handler: handler}
	var wg sync.WaitGroup
	fault.Critical(&wg, func() { _ = server.Serve(deadlineListener{listener, &wg}) })
	t.Cleanup(func() {
		_ = server.Close()
		wg.Wait()
	})
	return func(ctx context.Context, _, _ string) (net.Conn, error) { return listener.DialContext(ctx) }
}

// deadlineListener gives its connections the read deadlines of a net.Pipe. net/http sets and clears a past deadline after
// each request and in Hijack. bufconn applies it from a timer, which can run after it was cleared and fail the next read.
type deadlineListener struct {
	net.Listener
	copiers *sync.WaitGroup
}

func (l deadlineListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	r, w := net.Pipe()
	fault.Critical(l.copiers, func() { // ends when either side closes
		_, _ = io.Copy(w, c)
		_ = w.Close()
	})
	return deadlineConn{c, r}, nil
}

type deadlineConn struct {
	net.Conn
	reader net.Conn
}

func (c deadlineConn) Read(b []byte) (int, error)        { return c.reader.Read(b) }
func (c deadlineConn) SetReadDeadline(t time.Time) error { return c.reader.SetReadDeadline(t) }

func (c deadlineConn) Close() error {
	_ = c.reader.Close() // cannot fail
	return c.Conn.Close()
}
