package rpc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/keepalive"

	"maille/mesh"
	"maille/mesh/identity"
)

// ErrClosed is returned by a closed Pool.
var ErrClosed = errors.New("rpc: pool closed")

// Pool keeps one gRPC connection to each node that has been called. Net and Identity must be set before first use. It
// is safe for concurrent use.
type Pool struct {
	Net      mesh.Net
	Identity *identity.Identity
	// Options holds additional dial options, such as interceptors.
	Options []grpc.DialOption
	// Tunnel, if set, returns a connection to use instead of TCP, or nil. The peer passes its end to Mux.Serve.
	Tunnel func(ctx context.Context, peer string) net.Conn

	openConns
	mu      sync.Mutex // guards the fields below
	conns   map[string]pooledConn
	retired map[*grpc.ClientConn]*time.Timer // see LeaveTunnels
	closed  bool
}

type pooledConn struct {
	addr string
	conn *grpc.ClientConn
}

// Conn returns the connection to the named node, whose cluster port is at addr (host:port). It does not block: the
// connection is established by the first RPC, and re-established by the next RPC after a failure. If the node's address
// has changed, Conn closes the connection to the old address. Callers must not close the connection.
func (p *Pool) Conn(peer, addr string) (*grpc.ClientConn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, ErrClosed
	}
	if c, ok := p.conns[peer]; ok {
		if c.addr == addr {
			return c.conn, nil
		}
		delete(p.conns, peer)
		c.conn.Close()
	}
	conn, err := grpc.NewClient("passthrough:///"+addr, append([]grpc.DialOption{
		grpc.WithTransportCredentials(clientCreds{p.Identity, peer}),
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			return p.dial(ctx, peer, addr, forCalls)
		}),
		grpc.WithAuthority(peer),
		grpc.WithNoProxy(),
		grpc.WithDisableServiceConfig(),
		grpc.WithMaxHeaderListSize(maxHeaderSize),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(MaxMessage), grpc.MaxCallSendMsgSize(MaxMessage)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: clientPingInterval, Timeout: pingTimeout, PermitWithoutStream: true}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: minBackoff, Multiplier: 1.6, Jitter: 0.2, MaxDelay: maxBackoff},
			MinConnectTimeout: handshakeTimeout,
		}),
	}, p.Options...)...)
	if err != nil {
		return nil, fmt.Errorf("rpc: connection to %s at %s: %w", peer, addr, err)
	}
	if p.conns == nil {
		p.conns = map[string]pooledConn{}
	}
	p.conns[peer] = pooledConn{addr, conn}
	return conn, nil
}

// Forget closes the connection to a node that left the cluster. Calls in progress fail.
func (p *Pool) Forget(peer string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c, ok := p.conns[peer]; ok {
		delete(p.conns, peer)
		c.conn.Close()
	}
}

func (p *Pool) dial(ctx context.Context, peer, addr string, use tunnelUse) (net.Conn, error) {
	if p.Tunnel != nil {
		if raw := p.Tunnel(ctx, peer); raw != nil {
			return p.add(raw, peer, use), nil
		}
	}
	raw, err := p.Net.DialContext(mesh.WithSmallSegments(ctx), "tcp", addr)
	if err != nil {
		return nil, err
	}
	return p.add(raw, peer, noTunnel), nil
}

// Verify returns an error unless the named node presents an acceptable certificate in a new handshake.
func (p *Pool) Verify(ctx context.Context, peer, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	raw, err := p.dial(ctx, peer, addr, noTunnel)
	if err != nil {
		return fmt.Errorf("rpc: dial %s: %w", peer, err)
	}
	defer raw.Close()
	_, err = handshake(ctx, p.Identity, peer, ALPNGRPC, raw)
	return err
}

// DialRaft opens a connection to the Raft listener of the named node. The caller closes it.
func (p *Pool) DialRaft(ctx context.Context, peer, addr string) (net.Conn, error) {
	raw, err := p.dial(ctx, peer, addr, forRaft)
	if err != nil {
		return nil, fmt.Errorf("rpc: dial raft on %s: %w", peer, err)
	}
	c, err := handshake(ctx, p.Identity, peer, ALPNRaft, raw)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// Close closes every connection and refuses new ones.
func (p *Pool) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	var errs []error
	for _, c := range p.conns {
		errs = append(errs, c.conn.Close())
	}
	for conn, timer := range p.retired {
		timer.Stop()
		errs = append(errs, conn.Close())
	}
	p.conns, p.retired = nil, nil
	return errors.Join(errs...)
}
