package rpc

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"maille/mesh/identity"
)

// authInfo is the authenticated peer of a gRPC connection.
type authInfo struct {
	credentials.CommonAuthInfo
	peer identity.Peer
}

func (authInfo) AuthType() string { return "maille-mtls" }

// PeerFrom returns the name in the calling node's certificate. It returns false outside the handlers of a server
// created by NewServer.
func PeerFrom(ctx context.Context) (string, bool) {
	p, ok := PeerIdentity(ctx)
	if p.Role != identity.Node {
		return "", false // an operator may have the same name as a node
	}
	return p.Name, ok
}

// PeerIdentity returns the full identity in the certificate of the calling node or operator.
func PeerIdentity(ctx context.Context) (identity.Peer, bool) {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return identity.Peer{}, false
	}
	a, ok := p.AuthInfo.(authInfo)
	return a.peer, ok
}

func authenticated(c *tls.Conn, check func(tls.ConnectionState) (identity.Peer, error)) (net.Conn, credentials.AuthInfo, error) {
	p, err := check(c.ConnectionState())
	if err != nil {
		return nil, nil, err
	}
	return c, authInfo{credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity}, p}, nil
}

// serverCreds gets the peer's identity from the handshake that the Mux performed, and rejects connections that did not
// come through a Mux.
type serverCreds struct{ id *identity.Identity }

func (s serverCreds) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	t, ok := c.(*tls.Conn)
	if !ok || !t.ConnectionState().HandshakeComplete {
		return nil, nil, errors.New("rpc: connection without a finished handshake")
	}
	return authenticated(t, s.id.Caller)
}

func (serverCreds) ClientHandshake(context.Context, string, net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return nil, nil, errors.New("rpc: server credentials cannot dial")
}

func (serverCreds) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}
func (s serverCreds) Clone() credentials.TransportCredentials { return s }
func (serverCreds) OverrideServerName(string) error           { return nil }

// clientCreds is the transport credentials for connecting to the node named peer.
type clientCreds struct {
	id   *identity.Identity
	peer string
}

func (c clientCreds) ClientHandshake(ctx context.Context, _ string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	t, err := handshake(ctx, c.id, c.peer, ALPNGRPC, raw)
	if err != nil {
		return nil, nil, err
	}
	return authenticated(t, c.id.Peer)
}

func (clientCreds) ServerHandshake(net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return nil, nil, errors.New("rpc: client credentials cannot accept")
}

func (clientCreds) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}
func (c clientCreds) Clone() credentials.TransportCredentials { return c }
func (clientCreds) OverrideServerName(string) error           { return nil }

// handshake performs the client side of the TLS handshake on raw. It fails and closes raw unless the server is the
// named node and negotiates alpn.
func handshake(ctx context.Context, id *identity.Identity, peer, alpn string, raw net.Conn) (*tls.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	t := tls.Client(raw, id.ClientTLS(peer, alpn))
	if err := t.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, fmt.Errorf("rpc: handshake with %s at %s: %w", peer, raw.RemoteAddr(), err)
	}
	if p := t.ConnectionState().NegotiatedProtocol; p != alpn {
		raw.Close()
		return nil, fmt.Errorf("rpc: %s negotiated protocol %q, expected %q", peer, p, alpn)
	}
	return t, nil
}
