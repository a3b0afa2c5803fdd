package https

import (
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"time"

	"maille/node/limits/eviction"
	"maille/relay/fault"
)

// closeTimeout limits how long Close tries to send the TLS close_notify alert. crypto/tls alone would wait 5 s for a
// client that has stopped reading.
const closeTimeout = 100 * time.Millisecond

// socket is an accepted TCP connection.
type socket struct {
	net.Conn
	anonymous *eviction.Pool // has the socket until it is authenticated or closed
	once      sync.Once
	closed    chan struct{}
}

func (s *socket) Close() error {
	s.once.Do(func() { close(s.closed) })
	s.anonymous.Remove(s)
	return s.Conn.Close()
}

// conn is a TLS connection whose first byte has already been read.
type conn struct {
	*tls.Conn
	first  []byte
	socket *socket
	unit   *fault.Unit
}

func (c *conn) Read(b []byte) (int, error) {
	if len(c.first) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.first)
	c.first = c.first[n:]
	return n, nil
}

func (c *conn) Close() error {
	timer := c.unit.AfterFunc(closeTimeout, func() { _ = c.socket.Close() })
	defer timer.Stop()
	return c.Conn.Close()
}

// Authenticated exempts the connection from eviction.
func (c *conn) Authenticated() { c.socket.anonymous.Remove(c.socket) }

// ConnState must be the ConnState hook of the http.Server that serves Service.HTTP. The node's handlers upgrade a request
// to a WebSocket only after they have verified its token.
func ConnState(c net.Conn, state http.ConnState) {
	if c, ok := c.(*conn); ok && state == http.StateHijacked {
		c.Authenticated()
	}
}

// listener yields the port's connections for one protocol. Closing it leaves the port open.
type listener struct {
	addr   net.Addr
	conns  chan net.Conn
	once   sync.Once
	closed chan struct{}
}

func newListener(addr net.Addr) *listener {
	return &listener{addr: addr, conns: make(chan net.Conn), closed: make(chan struct{})}
}

// deliver waits until c is accepted. It returns false if the listener or the connection is closed first.
func (l *listener) deliver(c *conn) bool {
	select {
	case l.conns <- c:
		return true
	case <-l.closed:
	case <-c.socket.closed:
	}
	return false
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *listener) Addr() net.Addr { return l.addr }
