package turn

import (
	"crypto/tls"
	"net"
	"runtime"
)

// handshakeLimit returns how many TLS handshakes may compute concurrently. Anyone can start a handshake, so at least
// half of the cores are left for running meetings.
func handshakeLimit() int { return max(runtime.GOMAXPROCS(0)/2, 1) }

// handshakeConn holds one of the server's handshake slots from the end of each Read until the next Read or Write, which
// is when crypto/tls computes. It holds none while it waits for the network, so a client that stalls delays nobody.
type handshakeConn struct {
	net.Conn
	port *port
	// Both fields are written only by the goroutine that runs the handshake.
	held, finished bool
}

// serverTLS returns the TLS side of conn, and a function that runs its handshake within the server's limit. That
// function must return before the connection is read or written.
func (p *port) serverTLS(conn net.Conn, cfg *tls.Config) (secure net.Conn, handshake func() error) {
	limited := &handshakeConn{Conn: conn, port: p}
	server := tls.Server(limited, cfg)
	return server, func() error {
		defer func() {
			limited.release()
			limited.finished = true
		}()
		return server.Handshake()
	}
}

func (c *handshakeConn) Read(b []byte) (int, error) {
	c.release()
	n, err := c.Conn.Read(b)
	if c.finished || err != nil {
		return n, err
	}
	select {
	case c.port.server.handshakes <- struct{}{}:
		c.held = true
		return n, nil
	case <-c.port.done:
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
		<-c.port.server.handshakes
	}
}
