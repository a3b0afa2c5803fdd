package link

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"google.golang.org/protobuf/proto"

	linkpb "maille/proto/link"
	"maille/relay/backoff"
	"maille/relay/fault"
	"maille/relay/link/quicio"
)

// refusal is the reason why a connection was refused.
type refusal string

const (
	refusedHandshake refusal = "handshake" // TLS failed: no certificate, or one from another cluster
	refusedBusy      refusal = "busy"      // too many handshakes in progress, or too many pending sessions from this peer
	refusedHello     refusal = "hello"     // the hello is missing or malformed
	refusedName      refusal = "name"      // the name in the hello differs from the certificate's
	refusedVersion   refusal = "version"
	refusedDirection refusal = "direction" // the node with the higher name dialed
	refusedSession   refusal = "session"   // a lane for a session that does not exist
	refusedLanes     refusal = "lanes"     // the session already has that lane, or cannot have it
)

type handshakeKey struct{}

// watchHandshake counts failed TLS handshakes, because quic-go only reports connections whose handshake succeeded.
func (e *Endpoint) watchHandshake(ctx context.Context, _ *quic.ClientInfo) (context.Context, error) {
	done := new(atomic.Bool)
	e.handshaking.Add(1)
	context.AfterFunc(ctx, func() {
		if done.Swap(true) {
			return
		}
		e.handshaking.Add(-1)
		if e.ctx.Err() == nil {
			e.refused.count(string(refusedHandshake))
		}
	})
	return context.WithValue(ctx, handshakeKey{}, done), nil
}

func (e *Endpoint) accept() {
	for {
		conn, err := e.listener.Accept(e.ctx)
		if err != nil {
			return
		}
		if done, ok := conn.Context().Value(handshakeKey{}).(*atomic.Bool); ok && !done.Swap(true) {
			e.handshaking.Add(-1)
		}
		if e.awaitingHello.Add(1) > maxHandshakes {
			e.awaitingHello.Add(-1)
			e.refuse(conn, refusedBusy)
			continue
		}
		refuse := func(error) { _ = conn.CloseWithError(codeFailed, "") }
		e.cfg.Faults.Unit(fault.Link, refuse, "from", conn.RemoteAddr()).Go(&e.wg, func() { e.handshake(conn) })
	}
}

func (e *Endpoint) refuse(conn *quic.Conn, why refusal) {
	e.refused.count(string(why))
	e.log.Warn("connection refused", "from", conn.RemoteAddr(), "why", why)
	_ = conn.CloseWithError(codeRefused, string(why))
}

// handshake reads the hello from an accepted connection, then uses the connection either for a new session or as a
// lane of an existing one.
func (e *Endpoint) handshake(conn *quic.Conn) {
	stream, hello, why := e.readHello(conn)
	if why != "" {
		e.refuse(conn, why)
		return
	}
	answer := func() error {
		return writeMessage(stream, &linkpb.Welcome{
			Name: e.cfg.Self, Version: version, Session: hello.Session, FecInQuic: true, Lanes: maxLanes,
		})
	}
	if hello.Kind == linkpb.Hello_KIND_LANE {
		// Refuse the connection before sending the welcome, so that the peer backs off before it retries.
		if s := e.Session(hello.Name); s == nil || s.id != hello.Session {
			e.refuse(conn, refusedSession)
		} else if !s.lanes.accept(hello.Lane, conn, answer) {
			e.refuse(conn, refusedLanes)
		}
		return
	}
	s := newSession(e, hello.Name, hello.Session, peerConn{conn, stream, hello.Lanes}, false)
	switch err := e.admit(s); {
	case errors.Is(err, errBusy):
		e.refuse(conn, refusedBusy)
		return
	case err != nil:
		_ = conn.CloseWithError(codeClosed, "")
		return
	}
	s.do(func() {
		if err := answer(); err != nil {
			s.end(err)
		}
	})
	s.run()
}

// readHello reads and validates the hello. The returned refusal is empty if the connection is accepted.
func (e *Endpoint) readHello(conn *quic.Conn) (*quic.Stream, *linkpb.Hello, refusal) {
	defer e.awaitingHello.Add(-1)
	ctx, cancel := context.WithTimeout(e.ctx, handshakeTimeout)
	defer cancel()
	peer, err := e.cfg.TLS.PeerName(conn.ConnectionState().TLS)
	if err != nil {
		return nil, nil, refusedName
	}
	stream, err := conn.AcceptStream(ctx)
	if err != nil {
		return nil, nil, refusedHello
	}
	_ = stream.SetReadDeadline(time.Now().Add(handshakeTimeout))
	hello := new(linkpb.Hello)
	if err := readMessage(stream, maxHello, hello); err != nil {
		return nil, nil, refusedHello
	}
	_ = stream.SetReadDeadline(time.Time{})
	switch {
	case hello.Name != peer || peer == e.cfg.Self:
		return nil, nil, refusedName
	case hello.VersionMin > version || hello.VersionMax < version:
		return nil, nil, refusedVersion
	case hello.Kind != linkpb.Hello_KIND_CONTROL && hello.Kind != linkpb.Hello_KIND_LANE:
		return nil, nil, refusedHello
	case hello.Kind == linkpb.Hello_KIND_CONTROL && peer >= e.cfg.Self:
		return nil, nil, refusedDirection
	}
	return stream, hello, ""
}

// peerConn is a connection that has completed the hello and welcome exchange.
type peerConn struct {
	conn   *quic.Conn
	stream *quic.Stream
	lanes  uint32 // how many lanes the peer supports
}

// dial opens one connection and exchanges hello and welcome on it. It completes the hello with what this node supports.
func (e *Endpoint) dial(
	ctx context.Context, from *quicio.Socket, peer, addr string, hello *linkpb.Hello,
) (peerConn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	to, err := resolve(ctx, addr)
	if err != nil {
		return peerConn{}, fmt.Errorf("link: resolve address of %s: %w", peer, err)
	}
	if hello.Kind == linkpb.Hello_KIND_CONTROL {
		e.setAddr(ctx, peer, to)
	}
	conn, err := from.Transport.Dial(ctx, to, e.cfg.TLS.ClientTLS(peer, ALPN), quicConfig(from))
	if err != nil {
		return peerConn{}, fmt.Errorf("link: dial %s: %w", peer, err)
	}
	stream, answer, err := e.sendHello(ctx, conn, peer, hello)
	if err != nil {
		_ = conn.CloseWithError(codeRefused, "")
		return peerConn{}, fmt.Errorf("link: handshake with %s: %w", peer, err)
	}
	return peerConn{conn, stream, answer.Lanes}, nil
}

func (e *Endpoint) sendHello(
	ctx context.Context, conn *quic.Conn, peer string, hello *linkpb.Hello,
) (*quic.Stream, *linkpb.Welcome, error) {
	if name, err := e.cfg.TLS.PeerName(conn.ConnectionState().TLS); err != nil || name != peer {
		e.refused.count(string(refusedName))
		return nil, nil, errors.Join(fmt.Errorf("unexpected peer certificate for node %q", name), err)
	}
	stream, err := conn.OpenStreamSync(ctx)
	if err != nil {
		return nil, nil, err
	}
	hello.VersionMin, hello.VersionMax, hello.Name = version, version, e.cfg.Self
	hello.FecInQuic, hello.Lanes = true, maxLanes
	if err := writeMessage(stream, hello); err != nil {
		return nil, nil, err
	}
	deadline, _ := ctx.Deadline()
	_ = stream.SetReadDeadline(deadline)
	stop := context.AfterFunc(ctx, func() { stream.CancelRead(codeClosed) })
	defer stop()
	answer := new(linkpb.Welcome)
	if err := readMessage(stream, maxHello, answer); err != nil {
		return nil, nil, err
	}
	_ = stream.SetReadDeadline(time.Time{})
	if answer.Name != peer || answer.Session != hello.Session || answer.Version != version {
		return nil, nil, ErrProtocol
	}
	return stream, answer, nil
}

// readMessage reads one message with a four-byte length prefix.
func readMessage(r io.Reader, limit int, m proto.Message) error {
	b, err := readFrame(r, limit)
	if err != nil {
		return err
	}
	if err := proto.Unmarshal(b, m); err != nil {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	return nil
}

func readFrame(r io.Reader, limit int) ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n > uint32(limit) {
		return nil, fmt.Errorf("%w: message of %d bytes", ErrProtocol, n)
	}
	// The buffer grows as bytes arrive, so that a forged length alone allocates nothing.
	b := make([]byte, 0, min(n, 4<<10))
	for len(b) < int(n) {
		if len(b) == cap(b) {
			b = slices.Grow(b, min(len(b), int(n)-len(b)))
		}
		m, err := io.ReadFull(r, b[len(b):min(cap(b), int(n))])
		b = b[:len(b)+m]
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return nil, err
		}
	}
	return b, nil
}

func writeMessage(w io.Writer, m proto.Message) error {
	b, err := proto.MarshalOptions{}.MarshalAppend(make([]byte, 4, 64), m)
	if err != nil {
		return err
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	_, err = w.Write(b)
	return err
}

// Application error codes for closing QUIC connections and streams.
const (
	codeClosed  = 0
	codeRefused = 1
	codeFailed  = 2
)

var redialBackoff = backoff.Exponential{Initial: 200 * time.Millisecond, Max: 5 * time.Second}

// keepSession dials the peer and runs the resulting session, redialing whenever it ends, until ctx is done.
func (e *Endpoint) keepSession(ctx context.Context, name, addr string) {
	retries, warned := 0, false
	unit := e.cfg.Faults.Unit(fault.Link, nil, "peer", name)
	for ctx.Err() == nil {
		_ = unit.Do(func() {
			id := rand.Uint64()
			hello := &linkpb.Hello{Kind: linkpb.Hello_KIND_CONTROL, Session: id}
			g, err := e.dial(ctx, e.sockets.shared, name, addr, hello)
			if err == nil {
				retries, warned = 0, false
				e.runDialed(ctx, name, id, g)
			} else {
				if t, ok := errors.AsType[*quic.TransportError](err); ok && t.ErrorCode.IsCryptoError() && !warned {
					warned = true
					e.log.Warn("cannot connect to peer: certificate verification failed; both nodes need certificates from the same CA, see: maille cert node --help",
						"peer", name, "err", t)
				}
				e.log.Debug("dial failed", "peer", name, "err", err, "retry_in", redialBackoff.Delay(retries))
			}
		})
		pause := redialBackoff.Jittered(retries, rand.Float64())
		retries++
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// locate resolves the address of a peer that dials this node, because the replies to its handshake may need a detour.
func (e *Endpoint) locate(ctx context.Context, name, addr string) {
	for retries := 0; ctx.Err() == nil; retries++ {
		if to, err := resolve(ctx, addr); err == nil {
			e.setAddr(ctx, name, to)
			return
		}
		select {
		case <-time.After(redialBackoff.Delay(retries)):
		case <-ctx.Done():
		}
	}
}

// setAddr passes a peer's address to the router, unless the peer has been forgotten.
func (e *Endpoint) setAddr(ctx context.Context, name string, addr net.Addr) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.peers[name] != nil && ctx.Err() == nil {
		e.router.SetAddr(name, addrPort(addr))
	}
}

func (e *Endpoint) runDialed(ctx context.Context, name string, id uint64, g peerConn) {
	s := newSession(e, name, id, g, true)
	if err := e.admit(s); err != nil {
		_ = g.conn.CloseWithError(codeClosed, "")
		return
	}
	stop := context.AfterFunc(ctx, func() { s.end(ErrForgotten) })
	defer stop()
	s.run()
}

// resolve returns the UDP address for host:port, looking up host names in DNS.
func resolve(ctx context.Context, addr string) (*net.UDPAddr, error) {
	if ap, err := netip.ParseAddrPort(addr); err == nil {
		return net.UDPAddrFromAddrPort(ap), nil
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	n, err := net.DefaultResolver.LookupPort(ctx, "udp", port)
	if err != nil {
		return nil, err
	}
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	return net.UDPAddrFromAddrPort(netip.AddrPortFrom(ips[0].Unmap(), uint16(n))), nil
}
