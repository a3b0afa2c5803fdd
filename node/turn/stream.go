package turn

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"net"
	"sync"
	"time"

	"maille/node/limits/rejection"
	"maille/relay/fault"
)

const (
	// allocationTimeout is how long a connection may stay open without an allocation, including the time spent in the
	// TLS handshake.
	allocationTimeout = 10 * time.Second
	// maxBacklog limits the bytes queued for a client that reads more slowly than its video arrives. Further data is
	// dropped, as it would be by a router on the path.
	maxBacklog = 512 << 10
	// acceptRetryDelay is the pause after a failed Accept, for example when file descriptors run out.
	acceptRetryDelay = 100 * time.Millisecond
	stunHeader       = 20
)

// stream is a client's TCP or TLS connection.
type stream struct {
	conn net.Conn
	raw  net.Conn // conn without the TLS layer, if any; closing it never blocks
	// authenticated exempts the connection from the limits on anonymous connections.
	authenticated func(participant string)
	refuse        func(reason)
	wake          chan struct{} // signals that backlog has data
	mu            sync.Mutex    // guards backlog
	backlog       []byte
}

// sharedConn is a connection from the HTTPS port.
type sharedConn interface {
	// NetConn returns the connection below TLS.
	NetConn() net.Conn
	Authenticated()
}

// openStreams serves clients on a listener, with TLS if secure is not nil.
func (s *Server) openStreams(name string, ln net.Listener, secure *tls.Config) error {
	p, err := s.open(name, ln.Close)
	if err != nil {
		return err
	}
	fault.Critical(&s.wg, func() {
		for {
			conn, err := ln.Accept()
			switch {
			case err == nil:
				c := p.newClient(conn.RemoteAddr())
				c.unit.Go(&s.wg, func() { p.serve(c, conn, ln, secure) })
			case errors.Is(err, net.ErrClosed):
				return
			default:
				s.cfg.Log.Warn("the TURN server failed to accept a connection", "transport", name, "err", err)
				select {
				case <-time.After(acceptRetryDelay):
				case <-p.done:
					return
				}
			}
		}
	})
	return nil
}

func (p *port) serve(c *client, conn net.Conn, ln net.Listener, secure *tls.Config) {
	st := &stream{conn: conn, raw: conn, refuse: p.server.count.refuse, wake: make(chan struct{}, 1)}
	if shared, ok := conn.(sharedConn); ok {
		st.raw, st.authenticated = shared.NetConn(), func(string) { shared.Authenticated() }
	} else {
		st.authenticated = func(participant string) {
			ln.(*rejection.Listener).Authenticated(addrPort(conn.RemoteAddr()), participant)
		}
	}
	handshake := func() error { return nil }
	if secure != nil {
		st.conn, handshake = p.server.handshakes.Server(conn, secure, p.done)
	}
	c.stream = st
	defer st.conn.Close()
	if !p.add(c) {
		return
	}
	defer p.remove(c)
	st.awaitAllocation(true)
	if handshake() != nil {
		return
	}
	var writing sync.WaitGroup
	ended := make(chan struct{})
	c.unit.Go(&writing, func() { st.writeLoop(ended) })
	c.do(func() { p.read(c) })
	close(ended)
	_ = st.conn.Close()
	writing.Wait()
}

// add registers a connection so that it can receive responses and is closed with the port. It returns false if the port
// is closing or full.
func (p *port) add(c *client) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-p.done:
		return false
	default:
	}
	if !p.assignAddress(c) {
		return false
	}
	p.clients[c.addr] = c
	return true
}

// remove unregisters a connection, and only then closes its allocation, so that a queued request cannot create another.
func (p *port) remove(c *client) {
	p.mu.Lock()
	if p.clients[c.addr] == c {
		delete(p.clients, c.addr)
	}
	p.mu.Unlock()
	if a := c.relay.Load(); a != nil {
		_ = a.Close()
	}
}

// read handles incoming messages.
func (p *port) read(c *client) {
	r := bufio.NewReaderSize(c.stream.conn, 16<<10)
	for {
		n, err := next(r)
		if err != nil {
			if errors.Is(err, errMalformed) {
				c.stream.refuse(malformed)
			}
			return
		}
		b, _ := r.Peek(n)
		c.take(b, now())
		_, _ = r.Discard(n)
	}
}

var errMalformed = errors.New("turn: malformed message")

// next waits until a complete message is buffered and returns its size.
func next(r *bufio.Reader) (int, error) {
	head, err := r.Peek(channelHeader)
	if err != nil {
		return 0, err
	}
	n := size(head)
	if n == 0 {
		return 0, errMalformed
	}
	_, err = r.Peek(n)
	return n, err
}

// size returns the length, including padding, of the stream message that starts with these four bytes (RFC 8656 section
// 12.5). It returns 0 if the message is invalid or too long.
func size(head []byte) int {
	n := int(binary.BigEndian.Uint16(head[2:]))
	switch head[0] >> 6 {
	case 0:
		n += stunHeader
	case 1:
		n = channelHeader + (n+3)&^3
	default:
		return 0
	}
	if n > maxMessage {
		return 0
	}
	return n
}

// awaitAllocation sets a read deadline of allocationTimeout if waiting is true, and clears the deadline otherwise.
func (s *stream) awaitAllocation(waiting bool) {
	var until time.Time
	if waiting {
		until = time.Now().Add(allocationTimeout)
	}
	_ = s.conn.SetReadDeadline(until)
}

// write queues a datagram on a channel, or a control message if channel is 0.
func (s *stream) write(channel uint16, b []byte) {
	s.mu.Lock()
	fits := len(s.backlog)+len(b) <= maxBacklog
	if fits {
		if channel != 0 {
			s.backlog = appendHeader(s.backlog, channel, len(b))
		}
		s.backlog = append(s.backlog, b...)
		s.backlog = append(s.backlog, 0, 0, 0)[:len(s.backlog)+(-len(b)&3)]
	}
	s.mu.Unlock()
	if !fits {
		s.refuse(backlog)
		return
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// writeLoop sends the backlog, writing everything queued so far in a single call.
func (s *stream) writeLoop(ended <-chan struct{}) {
	var out []byte
	for {
		select {
		case <-s.wake:
		case <-ended:
			return
		}
		s.mu.Lock()
		out, s.backlog = s.backlog, out[:0]
		s.mu.Unlock()
		if _, err := s.conn.Write(out); err != nil {
			_ = s.conn.Close() // makes the reader exit
			return
		}
	}
}
