// Package endpointtest runs a fake speech or chat server in memory, so that it works in a synctest bubble.
package endpointtest

import (
	"context"
	"net"
	"net/http"
	"sync"
	"testing"

	"google.golang.org/grpc/test/bufconn"

	"maille/relay/fault"
)

// bufferSize is that of a typical socket, in bytes.
const bufferSize = 64 << 10

// Serve runs handler until the test ends. The returned dialer connects to it, whatever the address.
func Serve(t testing.TB, handler http.HandlerFunc) func(context.Context, string, string) (net.Conn, error) {
	listener, server := bufconn.Listen(bufferSize), &http.Server{Handler: handler}
	var wg sync.WaitGroup
	fault.Critical(&wg, func() { _ = server.Serve(listener) })
	t.Cleanup(func() {
		_ = server.Close()
		wg.Wait()
	})
	return func(ctx context.Context, _, _ string) (net.Conn, error) { return listener.DialContext(ctx) }
}
