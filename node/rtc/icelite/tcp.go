package icelite

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"maille/node/limits/machinesize"
	"maille/node/limits/rejection"
	"maille/relay"
	"maille/relay/fault"
)

const (
	// maxTCP limits ICE-TCP connections, which clients behind strict firewalls use. It is ten times the number that a
	// node can serve.
	maxTCP = 4096
	// maxTCPPerIP limits the connections from one address that have not passed an ICE check yet. A check takes only one
	// round trip, but many users behind one office NAT may join meetings at the top of the hour.
	maxTCPPerIP = 512
	// firstCheckTimeout is how long an accepted connection may take to identify its session.
	firstCheckTimeout = 10 * time.Second
	// writeBacklog is the write buffer size in bytes. A client that reads more slowly than its video is sent loses
	// packets once the buffer is full.
	writeBacklog = 512 << 10
	// spareSize is the largest write buffer that is kept for reuse, in bytes. Only keyframes need more.
	spareSize = 32 << 10
	// flushTimeout is how long a closing connection may take to hand its last packets to the kernel.
	flushTimeout = 100 * time.Millisecond
	// acceptRetryInterval is the pause after Accept has failed, usually for lack of file descriptors.
	acceptRetryInterval = 100 * time.Millisecond
	// frameHeader is the size of the length that precedes each packet (RFC 4571 section 2).
	frameHeader = 2
)

// Listener accepts ICE-TCP connections. A connection belongs to the session that its first check names, whichever local
// address it arrived at: behind a 1:1 NAT, that is never the advertised one.
type Listener struct {
	responder *Responder
	limited   *rejection.Listener
	stop      context.CancelFunc
	accepting sync.WaitGroup
	serving   sync.WaitGroup
	dropped   atomic.Uint64

	mu    sync.Mutex // guards conns
	conns map[*Conn]struct{}
}

// Listen serves the connections of ln until Close.
func (r *Responder) Listen(ln net.Listener) *Listener {
	ctx, stop := context.WithCancel(context.Background())
	l := &Listener{
		responder: r, limited: rejection.Listen(ln, machinesize.Scale(maxTCP), maxTCPPerIP, r.cfg.Refused),
		stop: stop, conns: make(map[*Conn]struct{}),
	}
	r.cfg.Faults.Loop(ctx, &l.accepting, "ICE-TCP listener", func() { l.accept(ctx) })
	return l
}

// Addr returns the address that the listener is bound to.
func (l *Listener) Addr() net.Addr { return l.limited.Addr() }

// Dropped returns the number of packets that were lost because a connection's backlog was full.
func (l *Listener) Dropped() uint64 { return l.dropped.Load() }

// Close closes the listener and its connections, and waits for their goroutines.
func (l *Listener) Close() error {
	l.stop()
	err := l.limited.Close()
	l.accepting.Wait()
	l.mu.Lock()
	for c := range l.conns {
		c.shutdown()
	}
	l.mu.Unlock()
	l.serving.Wait()
	return err
}

func (l *Listener) accept(ctx context.Context) {
	for {
		conn, err := l.limited.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			select {
			case <-ctx.Done():
				return
			case <-time.After(acceptRetryInterval):
				continue
			}
		}
		c := &Conn{conn: conn, dropped: &l.dropped, wake: make(chan struct{}, 1)}
		l.mu.Lock()
		l.conns[c] = struct{}{}
		l.mu.Unlock()
		unit := l.responder.cfg.Faults.Unit(fault.Session, nil)
		unit.Go(&l.serving, c.write)
		unit.Go(&l.serving, func() { l.read(c) })
	}
}

// read passes a connection's packets to the responder. The first must be a valid check.
func (l *Listener) read(c *Conn) {
	defer l.remove(c)
	on := Path{TCP: c}
	if a, ok := c.conn.RemoteAddr().(*net.TCPAddr); ok {
		on.Remote = netip.AddrPortFrom(a.AddrPort().Addr().Unmap(), uint16(a.Port))
	}
	_ = c.conn.SetReadDeadline(time.Now().Add(firstCheckTimeout))
	in := bufio.NewReader(c.conn)
	for first := true; ; first = false {
		header, err := in.Peek(frameHeader)
		if err != nil {
			return
		}
		n := frameHeader + int(binary.BigEndian.Uint16(header))
		// The responder rejects an oversized packet by its length, so one byte too many is enough.
		b, err := in.Peek(min(n, frameHeader+relay.BufferSize+1))
		if err != nil {
			return
		}
		if l.responder.Take(b[frameHeader:], on); c.session == nil {
			return
		}
		if first {
			_ = c.conn.SetReadDeadline(time.Time{})
			l.limited.Authenticated(on.Remote, c.session)
		}
		if _, err := in.Discard(n); err != nil {
			return
		}
	}
}

func (l *Listener) remove(c *Conn) {
	c.shutdown()
	if c.session != nil {
		c.session.lost(c)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.conns, c)
}

// Conn is one ICE-TCP connection.
type Conn struct {
	conn    net.Conn
	dropped *atomic.Uint64 // see Listener.Dropped
	session *Session       // nil before the first check; only used by the goroutine that reads
	wake    chan struct{}  // signalled when queued or closing changes

	mu      sync.Mutex // guards the fields below
	queued  []byte     // framed packets
	writing int        // bytes that have left queued but are not written yet
	closing bool
}

// WriteTo queues a packet without blocking, and ignores the address. The packet is lost if the backlog is full or the
// connection is closed.
func (c *Conn) WriteTo(b []byte, _ net.Addr) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closing:
	case c.writing+len(c.queued)+frameHeader+len(b) > writeBacklog:
		c.dropped.Add(1)
	default:
		c.queued = append(binary.BigEndian.AppendUint16(c.queued, uint16(len(b))), b...)
		c.signal()
	}
	return len(b), nil
}

// shutdown closes the connection once the queued packets are written. It does not block.
func (c *Conn) shutdown() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closing {
		c.closing = true
		_ = c.conn.SetWriteDeadline(time.Now().Add(flushTimeout))
		c.signal()
	}
}

func (c *Conn) signal() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// write writes the queued packets, and finally closes the connection.
func (c *Conn) write() {
	defer func() { _ = c.conn.Close() }()
	var b []byte
	for closing := false; !closing; {
		<-c.wake
		c.mu.Lock()
		b, c.queued, closing = c.queued, b[:0], c.closing
		c.writing = len(b)
		c.mu.Unlock()
		if len(b) == 0 {
			continue
		}
		if _, err := c.conn.Write(b); err != nil {
			return
		}
		c.mu.Lock()
		c.writing = 0
		c.mu.Unlock()
		if cap(b) > spareSize {
			b = nil
		}
	}
}
