package turn

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"net"
	"sync"
	"time"

	"maille/node/guard"
)

const (
	// firstWithin is how long a connection may have no allocation, in the TLS handshake, before
	// and after.
	firstWithin = 10 * time.Second
	// maxBacklog bounds what waits for a client that reads slower than its video, in bytes. More is
	// dropped, as a router on its path would do.
	maxBacklog = 512 << 10
	// acceptAgain is the pause after an accept that failed, as it does without file descriptors.
	acceptAgain = 100 * time.Millisecond
	stunHeader  = 20
)

// stream is a client's TCP or TLS connection.
type stream struct {
	conn     net.Conn
	raw      net.Conn // conn, or what is below its TLS: to close it waits for nothing
	listener *guard.Listener
	refuse   func(reason)
	wake     chan struct{} // there is something to write
	mu       sync.Mutex    // guards backlog
	backlog  []byte
}

// openStreams serves clients on a listener, with TLS if secure is not nil.
func (s *Server) openStreams(name string, ln *guard.Listener, secure *tls.Config) error {
	p, err := s.open(name, ln.Addr(), ln.Close)
	if err != nil {
		return err
	}
	s.wg.Go(func() {
		for {
			conn, err := ln.Accept()
			switch {
			case err == nil:
				s.wg.Go(func() { p.serve(conn, ln, secure) })
			case errors.Is(err, net.ErrClosed):
				return
			default:
				s.cfg.Log.Warn("the TURN server accepts no connection", "transport", name, "err", err)
				select {
				case <-time.After(acceptAgain):
				case <-p.done:
					return
				}
			}
		}
	})
	return nil
}

func (p *port) serve(conn net.Conn, ln *guard.Listener, secure *tls.Config) {
	at, raw := addrPort(conn.RemoteAddr()), conn
	if secure != nil {
		conn = tls.Server(conn, secure)
	}
	st := &stream{conn: conn, raw: raw, listener: ln, refuse: p.server.count.refuse, wake: make(chan struct{}, 1)}
	c := &client{port: p, at: at, net: conn.RemoteAddr(), stream: st}
	defer conn.Close()
	if !p.add(c) {
		return
	}
	defer p.remove(c)
	st.expect(true)
	var writing sync.WaitGroup
	ended := make(chan struct{})
	writing.Go(func() { st.writes(ended) })
	p.read(c)
	close(ended)
	_ = conn.Close()
	writing.Wait()
	if a := c.relay.Load(); a != nil {
		_ = a.Close()
	}
}

// add notes a connection for Close and for answers. It is false if the port closes.
func (p *port) add(c *client) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-p.done:
		return false
	default:
	}
	p.clients[c.at] = c
	return true
}

func (p *port) remove(c *client) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.clients[c.at] == c {
		delete(p.clients, c.at)
	}
}

// read handles the messages that come, those that came together in one turn of the media.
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
		p.server.cfg.Media.Turn(func() {
			for at := now(); n > 0; {
				b, _ := r.Peek(n)
				c.take(b, at)
				_, _ = r.Discard(n)
				if n = 0; r.Buffered() >= channelHeader {
					head, _ := r.Peek(channelHeader)
					if n = size(head); n > r.Buffered() {
						n = 0
					}
				}
			}
		})
	}
}

var errMalformed = errors.New("turn: no message of TURN")

// next waits for a whole message and returns its size.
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

// size returns how long the message on a stream is that begins with these four bytes, with its
// padding (RFC 8656 section 12.5); 0 if it is none or too long.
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

// expect sets how long the connection may be silent: without an allocation not for long.
func (s *stream) expect(more bool) {
	var until time.Time
	if more {
		until = time.Now().Add(firstWithin)
	}
	_ = s.conn.SetReadDeadline(until)
}

// write queues a datagram for a channel, or with 0 a control message.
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

// writes sends what waits, all of it in one call.
func (s *stream) writes(ended <-chan struct{}) {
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
			_ = s.conn.Close() // ends the reader
			return
		}
	}
}
