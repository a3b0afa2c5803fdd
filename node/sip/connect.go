package sip

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/node/limits/destination"
)

// connectTimeout limits a TCP connection attempt, including its TLS handshake. It allows for three lost SYN segments.
const connectTimeout = 10 * time.Second

var errNoConnection = errors.New("the connection is closed")

// streamTransport returns a TCP transport for sipgo that cannot open connections. sipgo would connect to any address in
// a Via header, and could verify a certificate only against a name that it has resolved itself.
func streamTransport() *sip.TransportTCP {
	return &sip.TransportTCP{WriteTimeout: requestTimeout, DialerCreate: func(net.Addr) net.Dialer {
		return net.Dialer{Control: func(string, string, syscall.RawConn) error { return errNoConnection }}
	}}
}

// connections holds the TCP and TLS connections that this node has opened.
type connections struct {
	mu      sync.Mutex            // guards the fields below
	dialing map[hop]chan struct{} // by hop.flow; closed when the attempt has ended
	open    map[hop]net.Conn      // by hop.flow; may include closed connections
	closed  bool
}

// connect makes sure that sipgo has a socket for h, and addresses req to it.
func (v *server) connect(ctx context.Context, h hop, req *sip.Request) error {
	req.SetTransport(h.transport)
	req.SetDestination(h.addr.String())
	if h.transport == "UDP" {
		req.Laddr = v.udp
		select {
		case <-v.reading: // before that, sipgo would try to open a socket of its own
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	req.Laddr = sip.Addr{}
	for !v.isConnected(h) {
		if h.openOnly {
			return errNoConnection
		}
		done, first := v.connections.startDialing(h)
		if first {
			defer v.connections.stopDialing(h)
			return v.dial(ctx, h)
		}
		select {
		case <-done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (v *server) isConnected(h hop) bool {
	conn, err := v.agent.TransportLayer().GetConnection(h.transport, h.addr.String())
	if err == nil {
		_, _ = conn.TryClose() // releases the reference that GetConnection took
	}
	return err == nil
}

// ping sends a keep-alive (RFC 5626 section 3.5.1) over the connection to h, if it is open.
func (v *server) ping(h hop) {
	conn, err := v.agent.TransportLayer().GetConnection(h.transport, h.addr.String())
	if err != nil {
		return
	}
	if stream, ok := conn.(*sip.TCPConnection); ok {
		_, _ = stream.Write([]byte("\r\n\r\n")) // the reader notices a broken connection
	}
	_, _ = conn.TryClose()
}

// startDialing reports whether the caller is the first to connect to h. Otherwise it returns a channel to wait on.
func (c *connections) startDialing(h hop) (done <-chan struct{}, first bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if done, ok := c.dialing[h.flow()]; ok {
		return done, false
	}
	c.dialing[h.flow()] = make(chan struct{})
	return nil, true
}

func (c *connections) stopDialing(h hop) {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.dialing[h.flow()])
	delete(c.dialing, h.flow())
}

func (c *connections) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true // sipgo closes the connections that it has adopted
}

// dial opens a connection to h, whose address has already been checked, and hands it to sipgo.
func (v *server) dial(ctx context.Context, h hop) error {
	if v.isConnected(h) { // another attempt has just succeeded
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	s, ip := v.service, h.addr.Addr().WithZone("")
	exceptAdminPort := destination.Policy{Allow: []netip.Prefix{netip.PrefixFrom(ip, ip.BitLen())}, Admin: s.deps.Destinations.Admin}
	conn, err := exceptAdminPort.Dialer(s.deps.Net)(ctx, "tcp", h.addr.String())
	if err != nil {
		return err
	}
	serve := v.agent.TransportLayer().ServeTCP
	if h.transport == "TLS" {
		secure := tls.Client(conn, &tls.Config{ServerName: h.name, RootCAs: s.roots, MinVersion: tls.VersionTLS12})
		if err := secure.HandshakeContext(ctx); err != nil {
			_ = conn.Close()
			return err
		}
		conn, serve = secure, v.agent.TransportLayer().ServeTLS
	}
	c := &v.connections
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		_ = conn.Close()
		return errShutdown
	}
	if len(c.open) >= maxConnections {
		for to, idle := range c.open {
			if !s.dialed.has(to.addr.Addr()) {
				_ = idle.Close()
				delete(c.open, to)
			}
		}
	}
	c.open[h.flow()] = conn
	_ = serve(&checkedListener{&singleListener{conn: conn}, s.refuseMalformed}) // returns net.ErrClosed once sipgo has adopted conn
	return nil
}

// singleListener is a listener that accepts one existing connection.
type singleListener struct {
	conn     net.Conn
	accepted bool
}

func (l *singleListener) Accept() (net.Conn, error) {
	if l.accepted {
		return nil, net.ErrClosed
	}
	l.accepted = true
	return l.conn, nil
}

func (l *singleListener) Addr() net.Addr { return l.conn.LocalAddr() }
func (l *singleListener) Close() error   { return nil }
