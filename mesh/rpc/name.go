package rpc

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"

	"maille/mesh"
	"maille/mesh/identity"
)

// errNameOnly aborts a handshake whose only purpose was to learn the peer's name.
var errNameOnly = errors.New("rpc: handshake aborted after reading the peer's name")

// NameAt returns the name of the node whose cluster port is at addr. The name is not authenticated; Pool.Conn later
// verifies that the server has this name and belongs to the cluster.
func NameAt(ctx context.Context, from mesh.Net, addr string) (name string, err error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	raw, err := from.DialContext(ctx, "tcp", addr)
	if err != nil {
		return "", fmt.Errorf("rpc: cannot get the name of the node at %s: %w", addr, err)
	}
	defer raw.Close()
	err = tls.Client(raw, &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{ALPNGRPC},
		InsecureSkipVerify: true, // the handshake is aborted before any data is sent
		VerifyConnection: func(cs tls.ConnectionState) error {
			name = cs.PeerCertificates[0].Subject.CommonName
			return errNameOnly
		},
	}).HandshakeContext(ctx)
	if !errors.Is(err, errNameOnly) {
		return "", fmt.Errorf("rpc: cannot get the name of the node at %s: %w", addr, err)
	}
	return name, identity.ValidName(name)
}
