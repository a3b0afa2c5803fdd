package rpc

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"maille/mesh/identity"
	"maille/relay/backoff"
	"maille/relay/fault"
	"maille/relay/leaky"
)

// certWarnInterval is the minimum interval between warnings that peers reject this node's certificate.
const certWarnInterval = 10 * time.Minute

// Mux accepts connections on the cluster port, performs the TLS handshake, and hands each connection to gRPC or Raft
// according to the negotiated ALPN protocol.
type Mux struct {
	openConns
	ln   net.Listener
	id   *identity.Identity
	log  *slog.Logger
	grpc *connQueue
	raft *connQueue

	ctx    context.Context // cancelled by Close
	cancel context.CancelFunc
	done   sync.WaitGroup

	mu   sync.Mutex // guards open, host
	open int        // handshakes in progress
	host map[string]int

	refused     atomic.Uint64
	dropped     atomic.Uint64
	certWarning leaky.Limiter // rate-limits the warning that peers reject this node's certificate
}

// MuxStats counts connections that were closed before being handed to gRPC or Raft.
type MuxStats struct {
	Refused uint64 // the handshake failed or timed out
	Dropped uint64 // over the limit on handshakes or queued connections
}

// Listen serves the cluster port on ln. The Mux closes ln.
func Listen(ln net.Listener, id *identity.Identity, log *slog.Logger) *Mux {
	ctx, cancel := context.WithCancel(context.Background())
	m := &Mux{
		ln: ln, id: id, log: log,
		grpc: newConnQueue(ln.Addr()), raft: newConnQueue(ln.Addr()),
		ctx: ctx, cancel: cancel,
		host: map[string]int{}, certWarning: leaky.Every(certWarnInterval),
	}
	fault.Critical(&m.done, m.accept)
	return m
}

// GRPC returns the listener to pass to the Serve method of a server created by NewServer.
func (m *Mux) GRPC() net.Listener { return m.grpc }

// Raft returns the listener for Raft. Its connections are *tls.Conn; Identity.PeerName returns
// the name of the node at the other end.
func (m *Mux) Raft() net.Listener { return m.raft }

// Addr returns the address of the cluster port.
func (m *Mux) Addr() net.Addr { return m.ln.Addr() }

// Stats returns the cumulative counters.
func (m *Mux) Stats() MuxStats {
	return MuxStats{Refused: m.refused.Load(), Dropped: m.dropped.Load()}
}

// Close stops accepting connections, and closes those that are still in the handshake or have not been accepted by gRPC
// or Raft yet. Accepted connections stay open.
func (m *Mux) Close() error {
	m.cancel()
	err := m.ln.Close()
	m.grpc.Close()
	m.raft.Close()
	m.done.Wait()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

var acceptBackoff = backoff.Exponential{Initial: 5 * time.Millisecond, Max: time.Second}

func (m *Mux) accept() {
	retries := 0
	for {
		c, err := m.ln.Accept()
		if err != nil {
			if m.ctx.Err() != nil {
				return
			}
			// The most likely cause is that the process has run out of file descriptors, so back off until some are
			// released.
			wait := acceptBackoff.Delay(retries)
			retries++
			m.log.Warn("cluster port: accept failed", "err", err, "retry", wait)
			select {
			case <-time.After(wait):
				continue
			case <-m.ctx.Done():
				return
			}
		}
		retries = 0
		m.Serve(c)
	}
}

// Serve takes over a connection as if it had been accepted. It does not block, and must not be called after Close.
func (m *Mux) Serve(c net.Conn) {
	host := hostOf(c)
	if !m.reserve(host) {
		m.dropped.Add(1)
		c.Close()
		return
	}
	fault.Critical(&m.done, func() {
		defer m.release(host)
		m.handshake(m.add(c, "", noTunnel))
	})
}

func (m *Mux) handshake(c *listedConn) {
	ctx, cancel := context.WithTimeout(m.ctx, handshakeTimeout)
	defer cancel()
	t := tls.Server(c, m.id.ServerTLSFor(ALPNGRPC, ALPNGRPC, ALPNRaft))
	if err := t.HandshakeContext(ctx); err != nil {
		m.refuse(c, err)
		return
	}
	peer, err := m.id.Caller(t.ConnectionState())
	if err != nil {
		m.refuse(c, err)
		return
	}
	if peer.Role == identity.Node {
		c.setPeer(peer.Name)
	}
	var q *connQueue
	switch p := t.ConnectionState().NegotiatedProtocol; p {
	case ALPNGRPC:
		q = m.grpc
	case ALPNRaft:
		q = m.raft
	default:
		m.refuse(c, fmt.Errorf("rpc: unsupported protocol %q", p))
		return
	}
	if !q.put(ctx, t) {
		m.dropped.Add(1)
		c.Close()
	}
}

func (m *Mux) refuse(c net.Conn, err error) {
	c.Close()
	if m.ctx.Err() != nil {
		return
	}
	m.refused.Add(1)
	// crypto/tls reports an alert from the peer as a "remote error" operation.
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" && strings.Contains(op.Err.Error(), "certificate") {
		if m.certWarning.Take(time.Now()) {
			m.log.Warn("another node rejected this node's certificate; both nodes need certificates from the same CA, see: maille cert node --help",
				"remote", c.RemoteAddr().String(), "err", err)
		}
	}
	m.log.Debug("cluster port: connection refused", "remote", c.RemoteAddr().String(), "err", err)
}

func (m *Mux) reserve(host string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.open >= maxHandshakes || m.host[host] >= maxHandshakesPerHost {
		return false
	}
	m.open++
	m.host[host]++
	return true
}

func (m *Mux) release(host string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.open--
	if m.host[host]--; m.host[host] == 0 {
		delete(m.host, host)
	}
}

func hostOf(c net.Conn) string {
	addr := c.RemoteAddr().String()
	if host, _, err := net.SplitHostPort(addr); err == nil {
		return host
	}
	return addr
}
