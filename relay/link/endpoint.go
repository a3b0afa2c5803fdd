package link

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"maille/relay/fault"
	"maille/relay/link/detour"
	"maille/relay/link/quicio"
)

// Endpoint manages a node's sessions, which all share the link port.
type Endpoint struct {
	cfg           Config
	log           *slog.Logger
	sockets       sockets
	router        *detour.Router
	listener      *quic.Listener
	ctx           context.Context
	cancel        context.CancelCauseFunc
	wg            sync.WaitGroup
	refused       reasons
	awaitingHello atomic.Int32 // accepted connections that have not sent a hello yet
	handshaking   atomic.Int32 // connections whose TLS handshake has not finished

	mu              sync.Mutex // guards the fields below
	peers           map[string]*peer
	sessions        map[string]*Session
	waitingSessions map[string]int // per peer, new sessions waiting for the old one to end
	closed          bool
}

// peer is a node that was registered with Endpoint.Peer.
type peer struct {
	addr   string
	cancel context.CancelFunc
	done   chan struct{}
}

const (
	// connectionWindowSize is QUIC's flow control window for all streams together. A channel whose handler is blocked
	// occupies its stream's window, between 512 kB and maxMessage. quic-go's initial 768 kB would let two such channels
	// block all the others and the control stream.
	connectionWindowSize = 8 * maxMessage
)

func quicConfig(socket *quicio.Socket) *quic.Config {
	return &quic.Config{
		EnableDatagrams:                true,
		InitialPacketSize:              quicio.MinPacketSize,
		DisablePathMTUDiscovery:        true, // quic-go does not detect when a path starts dropping larger packets
		Tracer:                         socket.Trace,
		HandshakeIdleTimeout:           handshakeTimeout,
		MaxIdleTimeout:                 10 * time.Second,
		KeepAlivePeriod:                2 * time.Second,
		MaxIncomingStreams:             1 + maxTunnels, // the first is the control stream
		MaxIncomingUniStreams:          maxChannels,
		MaxStreamReceiveWindow:         maxMessage,
		InitialConnectionReceiveWindow: connectionWindowSize,
		MaxConnectionReceiveWindow:     connectionWindowSize,
	}
}

// Listen starts an endpoint on cfg.Conn.
func Listen(cfg Config) (*Endpoint, error) {
	if cfg.Self == "" || cfg.Conn == nil || cfg.TLS == nil || cfg.Handler == nil {
		return nil, errors.New("link: invalid config: Self, Conn, TLS and Handler are required")
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	e := &Endpoint{
		cfg: cfg, log: cfg.Log.With("plane", "link"),
		peers: make(map[string]*peer), sessions: make(map[string]*Session),
		waitingSessions: make(map[string]int),
	}
	e.ctx, e.cancel = context.WithCancelCause(context.Background())
	socket := quicio.NewSocket(cfg.Conn)
	e.sockets.shared, e.sockets.listen = socket, cfg.ListenAnyPort
	e.sockets.own, e.sockets.unsent = make(map[*quicio.Socket]bool), make(map[string]uint64)
	e.router = detour.New(detour.Config{
		Self: cfg.Self, Socket: socket, ListenAnyPort: cfg.ListenAnyPort, Changed: e.routeChanged,
	})
	socket.Transport.ConnContext = e.watchHandshake
	// When many handshakes are in progress, require address validation (QUIC Retry) so that packets with spoofed source
	// addresses cannot tie up this node.
	socket.Transport.VerifySourceAddress = func(net.Addr) bool { return e.handshaking.Load() > maxHandshakes/4 }
	var err error
	e.listener, err = socket.Transport.Listen(cfg.TLS.ServerTLS(ALPN), quicConfig(socket))
	if err != nil {
		e.cancel(err)
		_ = socket.Close()
		return nil, fmt.Errorf("link: listen: %w", err)
	}
	cfg.Faults.Loop(e.ctx, &e.wg, "link listener", e.accept)
	fault.Critical(&e.wg, func() { e.router.Run(e.ctx) })
	return e, nil
}

// Peer maintains a session with the named node until Forget is called. The node whose name sorts first dials; the other
// node waits for the connection. Calling Peer again with a different address replaces the address.
// Sessions from peers with a valid certificate are accepted even if Peer was never called for them.
func (e *Endpoint) Peer(name, addr string) {
	if name == "" || name == e.cfg.Self {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return
	}
	if p := e.peers[name]; p != nil {
		if p.addr == addr {
			return
		}
		p.cancel()
	}
	ctx, cancel := context.WithCancel(e.ctx)
	p := &peer{addr: addr, cancel: cancel, done: make(chan struct{})}
	after := e.peers[name]
	e.peers[name] = p
	fault.Critical(&e.wg, func() { // keepSession recovers each attempt
		defer close(p.done)
		if after != nil {
			<-after.done
		}
		if e.cfg.Self < name {
			e.keepSession(ctx, name, addr)
		} else {
			e.locate(ctx, name, addr)
		}
	})
}

// Forget ends the session with the named node, if there is one, and stops dialing that node.
func (e *Endpoint) Forget(name string) {
	e.mu.Lock()
	p, s := e.peers[name], e.sessions[name]
	delete(e.peers, name)
	e.mu.Unlock()
	if p != nil {
		p.cancel()
	}
	e.router.Forget(name)
	if s != nil {
		s.end(ErrForgotten)
	}
}

// Session returns the live session to the named node, or nil.
func (e *Endpoint) Session(name string) *Session {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.sessions[name]
}

// Sessions returns the live sessions in random order.
func (e *Endpoint) Sessions() []*Session {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Collect(maps.Values(e.sessions))
}

// Refused returns the number of refused connections by reason.
func (e *Endpoint) Refused() map[string]uint64 { return e.refused.snapshot() }

// Addr returns the local address.
func (e *Endpoint) Addr() net.Addr { return e.cfg.Conn.LocalAddr() }

// Close ends every session and waits for every goroutine. It leaves cfg.Conn open.
func (e *Endpoint) Close() error {
	e.mu.Lock()
	if e.closed {
		e.mu.Unlock()
		return nil
	}
	e.closed = true
	e.mu.Unlock()
	e.cancel(ErrClosed)
	err := e.listener.Close()
	e.wg.Wait()
	return errors.Join(err, e.sockets.shared.Close())
}

var errBusy = errors.New("link: too many pending sessions from this peer")

// admit ends the peer's previous session, waits for it to shut down, and registers s as the peer's session. It fails if
// the endpoint is closing or if maxWaitingSessions sessions are already waiting.
func (e *Endpoint) admit(s *Session) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.waitingSessions[s.peer] >= maxWaitingSessions {
		return errBusy
	}
	e.waitingSessions[s.peer]++
	defer func() {
		if e.waitingSessions[s.peer]--; e.waitingSessions[s.peer] == 0 {
			delete(e.waitingSessions, s.peer)
		}
	}()
	for old := e.sessions[s.peer]; old != nil && !e.closed; old = e.sessions[s.peer] {
		e.mu.Unlock()
		old.end(ErrReplaced)
		<-old.ended
		e.mu.Lock()
	}
	if e.closed {
		return ErrClosed
	}
	e.sessions[s.peer] = s
	e.router.Linked(s.peer, addrPort(s.remote), 0)
	return nil
}

func (e *Endpoint) removeSession(s *Session) {
	e.mu.Lock()
	if e.sessions[s.peer] == s {
		delete(e.sessions, s.peer)
		e.router.Unlinked(s.peer)
	}
	e.mu.Unlock()
	close(s.ended)
}
