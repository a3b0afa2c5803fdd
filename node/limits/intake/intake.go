// Package intake limits the memory that an HTTP server spends on requests before it knows who has sent them. It counts
// the bytes that are read from each connection, so it covers every route without the handlers' help.
package intake

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"

	"maille/node/limits/eviction"
	"maille/node/limits/machinesize"
	"maille/node/limits/rejection"
)

const (
	// freeSize is the request that does not count, in bytes. It fits a browser's headers with a token or cookies, and
	// takes no more memory than the connection's buffers.
	freeSize = 8 << 10
	// sizeLimit is for the larger requests together, in bytes. It fits 150 simultaneous joins with tokens of 100 kB.
	sizeLimit = 16 << 20
)

// Guard applies the limit to one server.
type Guard struct {
	pool    eviction.Pool
	refused *rejection.Counts
}

type connKey struct{}

// New sets the server's ConnContext, and extends its ConnState. Each of its listeners must come from Listener.
func New(server *http.Server, refused *rejection.Counts) *Guard {
	next := server.ConnState
	server.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		return context.WithValue(ctx, connKey{}, meterOf(c))
	}
	server.ConnState = func(c net.Conn, state http.ConnState) {
		m := meterOf(c)
		if state != http.StateNew && state != http.StateActive {
			m.endRequest(state == http.StateIdle)
		}
		if next != nil {
			next(m.Conn, state)
		}
	}
	return &Guard{pool: eviction.Pool{Limit: machinesize.Scale(sizeLimit)}, refused: refused}
}

// Identified stops counting a request's body, for which the handler must then have a budget of its own. The headers
// count until the request ends.
func Identified(r *http.Request) {
	if m, ok := r.Context().Value(connKey{}).(*meter); ok {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.exempt = true
	}
}

// Listener returns a listener whose connections are counted.
func (g *Guard) Listener(l net.Listener) net.Listener { return &listener{l, g} }

type listener struct {
	net.Listener
	guard *Guard
}

func (l *listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	m := &meter{Conn: c, guard: l.guard}
	if secure, ok := c.(connectionStater); ok {
		return secureMeter{m, secure}, nil
	}
	return m, nil
}

// connectionStater is how net/http recognises a TLS connection.
type connectionStater interface{ ConnectionState() tls.ConnectionState }

type secureMeter struct {
	*meter
	connectionStater
}

func meterOf(c net.Conn) *meter {
	switch c := c.(type) {
	case secureMeter:
		return c.meter
	case *tls.Conn: // from Server.ServeTLS
		return c.NetConn().(*meter)
	}
	return c.(*meter)
}

type meter struct {
	net.Conn
	guard *Guard

	mu     sync.Mutex // guards the fields below
	size   int        // of the current request so far, in bytes
	exempt bool
}

func (m *meter) Read(b []byte) (int, error) {
	n, err := m.Conn.Read(b)
	for _, evicted := range m.count(n) {
		m.guard.refused.Add(rejection.Connection)
		_ = evicted.Close()
	}
	return n, err
}

func (m *meter) count(n int) (evicted []net.Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.exempt {
		return nil
	}
	m.size += n
	if m.size <= freeSize {
		return nil
	}
	return m.guard.pool.Add(m, min(n, m.size-freeSize))
}

// endRequest stops counting for good, unless more requests can follow.
func (m *meter) endRequest(more bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.size > freeSize {
		m.guard.pool.Remove(m)
	}
	m.size, m.exempt = 0, !more
}
