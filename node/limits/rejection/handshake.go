package rejection

import (
	"crypto/tls"
	"net"
	"runtime"
)

// Handshakes is a semaphore that limits how many TLS handshakes compute concurrently.
type Handshakes chan struct{}

// NewHandshakes returns the limit for one node. Anyone can start a handshake, so at least half of the cores are left for
// running meetings.
func NewHandshakes() Handshakes { return make(Handshakes, max(runtime.GOMAXPROCS(0)/2, 1)) }

// Server returns the TLS side of conn, and a function that runs its handshake within the limit. That function must
// return before the connection is read or written. It stops waiting for its turn when done is closed.
func (h Handshakes) Server(conn net.Conn, cfg *tls.Config, done <-chan struct{}) (secure *tls.Conn, handshake func() error) {
	limited := &handshakeConn{Conn: conn, slots: h, done: done}
	server := tls.Server(limited, cfg)
	return server, func() error {
		defer func() {
			limited.release()
			limited.finished = true
		}()
		return server.Handshake()
	}
}

// handshakeConn holds a slot from the end of each Read until the next Read or Write, which is when crypto/tls computes.
// It holds none while it waits for the network, so a client that stalls delays nobody.
type handshakeConn struct {
	net.Conn
	slots Handshakes
	done  <-chan struct{}
	// Both fields are written only by the goroutine that runs the handshake.
	held, finished bool
}

func (c *handshakeConn) Read(b []byte) (int, error) {
	c.release()
	n, err := c.Conn.Read(b)
	if c.finished || err != nil {
		return n, err
	}
	select {
	case c.slots <- struct{}{}:
		c.held = true
		return n, nil
	case <-c.done:
		return 0, net.ErrClosed
	}
}

func (c *handshakeConn) Write(b []byte) (int, error) {
	c.release()
	return c.Conn.Write(b)
}

func (c *handshakeConn) release() {
	if c.held {
		c.held = false
		<-c.slots
	}
}
