package identity

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// Identity holds the certificate and key of a node or operator, and the CAs it trusts. It is safe for concurrent use.
type Identity struct {
	loaded atomic.Pointer[credentials]
	disk   *certDir // nil if created in memory
	admit  atomic.Pointer[func(Peer) error]
}

// credentials holds a certificate, its key and the trusted CAs. It is immutable; reloading the files creates a new
// value.
type credentials struct {
	cert  tls.Certificate
	peer  Peer
	roots *x509.CertPool
	cas   []*x509.Certificate
}

func newIdentity(cert *x509.Certificate, key crypto.Signer, cas []*x509.Certificate) (*Identity, error) {
	m, err := newCredentials(cert, key, cas)
	if err != nil {
		return nil, err
	}
	id := &Identity{}
	id.loaded.Store(m)
	return id, nil
}

func newCredentials(cert *x509.Certificate, key crypto.Signer, cas []*x509.Certificate) (*credentials, error) {
	peer, err := peerFromCert(cert)
	if err != nil {
		return nil, err
	}
	pub, ok := cert.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
	if !ok || !pub.Equal(key.Public()) {
		return nil, fmt.Errorf("identity: the private key does not match the certificate of %q", peer.Name)
	}
	roots := x509.NewCertPool()
	for _, ca := range cas {
		roots.AddCert(ca)
	}
	return &credentials{
		cert:  tls.Certificate{Certificate: [][]byte{cert.Raw}, PrivateKey: key, Leaf: cert},
		peer:  peer,
		roots: roots,
		cas:   cas,
	}, nil
}

// Self returns the name, cluster, role and region in the certificate.
func (id *Identity) Self() Peer { return id.credentials().peer }

// Name returns the node's name.
func (id *Identity) Name() string { return id.Self().Name }

// Expires returns when the certificate expires.
func (id *Identity) Expires() time.Time { return id.credentials().cert.Leaf.NotAfter }

// Begins returns the start of the certificate's validity period.
func (id *Identity) Begins() time.Time { return id.credentials().cert.Leaf.NotBefore }

// Unused returns the reason why changed certificate files are not being used, or nil. It may briefly return an error
// while the files are being replaced one at a time.
func (id *Identity) Unused() error {
	id.credentials()
	if id.disk == nil {
		return nil
	}
	id.disk.mu.Lock()
	defer id.disk.mu.Unlock()
	return id.disk.err
}

// credentials returns the newest valid credentials.
func (id *Identity) credentials() *credentials {
	if id.disk != nil {
		id.disk.refresh(&id.loaded)
	}
	return id.loaded.Load()
}

// ErrPeer is wrapped by errors that reject a peer whose certificate is valid but has the wrong
// cluster, role or name.
var ErrPeer = errors.New("identity: peer refused")

// ErrNotAdmitted is wrapped by the errors of the function that was passed to SetAdmission.
var ErrNotAdmitted = errors.New("identity: enrolled node refused")

// SetAdmission makes later handshakes with an enrolled node fail if admit returns an error for it.
func (id *Identity) SetAdmission(admit func(Peer) error) { id.admit.Store(&admit) }

// ServerTLS returns a TLS configuration for a server that accepts only nodes of the same cluster. Each handshake uses
// the latest certificate and CAs.
func (id *Identity) ServerTLS(alpn ...string) *tls.Config { return id.ServerTLSFor("", alpn...) }

// ServerTLSFor is like ServerTLS, but also accepts operator certificates from clients that negotiate the ALPN protocol
// given in the operators argument.
func (id *Identity) ServerTLSFor(operators string, alpn ...string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		NextProtos: alpn,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			return id.serverTLS(operators, alpn), nil
		},
	}
}

func (id *Identity) serverTLS(operators string, alpn []string) *tls.Config {
	m := id.credentials()
	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		NextProtos:   alpn,
		Certificates: []tls.Certificate{m.cert},
		ClientAuth:   tls.RequireAnyClientCert, // VerifyConnection verifies it
		// A resumed session would skip the check of the client's certificate, which may have
		// expired since.
		SessionTicketsDisabled: true,
		VerifyConnection: func(cs tls.ConnectionState) error {
			roles := []Role{Node}
			if operators != "" && cs.NegotiatedProtocol == operators {
				roles = append(roles, Operator)
			}
			_, err := id.check(cs, x509.ExtKeyUsageClientAuth, roles...)
			return err
		},
	}
}

// ClientTLS returns a TLS configuration for dialling the named node. Any other server is rejected.
func (id *Identity) ClientTLS(peer string, alpn ...string) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         alpn,
		ServerName:         peer,
		InsecureSkipVerify: true, // VerifyConnection verifies the chain and the name
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &id.credentials().cert, nil
		},
		VerifyConnection: func(cs tls.ConnectionState) error {
			p, err := id.check(cs, x509.ExtKeyUsageServerAuth, Node)
			if err == nil && p.Name != peer {
				err = fmt.Errorf("%w: dialled %q but reached %q", ErrPeer, peer, p.Name)
			}
			return err
		},
	}
}

// check verifies the remote peer's certificates, and returns the peer unless it has the wrong cluster or role. A peer
// presents either a certificate from the CA, or its own certificate followed by an enrolment credential from the CA.
func (id *Identity) check(cs tls.ConnectionState, usage x509.ExtKeyUsage, roles ...Role) (p Peer, err error) {
	m, chain := id.credentials(), cs.PeerCertificates
	if len(chain) == 0 {
		return Peer{}, fmt.Errorf("%w: no certificate", ErrPeer)
	}
	issued, enrolled := chain[0], len(chain) > 1 && !chain[1].IsCA
	if enrolled {
		issued = chain[1]
	}
	if _, err := issued.Verify(x509.VerifyOptions{Roots: m.roots, KeyUsages: []x509.ExtKeyUsage{usage}}); err != nil {
		return Peer{}, &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	if enrolled {
		p, err = enrolledPeer(chain[0], issued)
	} else {
		p, err = peerFromCert(issued)
	}
	switch {
	case err != nil:
		return Peer{}, fmt.Errorf("%w: %w", ErrPeer, err)
	case p.Cluster != m.peer.Cluster:
		return Peer{}, fmt.Errorf("%w: %q belongs to cluster %q, not %q", ErrPeer, p.Name, p.Cluster, m.peer.Cluster)
	case !slices.Contains(roles, p.Role):
		return Peer{}, fmt.Errorf("%w: %q has role %s, not %s", ErrPeer, p.Name, p.Role, roles[0])
	}
	if admit := id.admit.Load(); admit != nil && p.Credential != "" {
		if err := (*admit)(p); err != nil {
			return Peer{}, fmt.Errorf("%w: %w", ErrNotAdmitted, err)
		}
	}
	return p, nil
}

// established is like check, and also requires the peer to have proved that it holds its certificate's key.
func (id *Identity) established(cs tls.ConnectionState, roles ...Role) (Peer, error) {
	if !cs.HandshakeComplete {
		return Peer{}, fmt.Errorf("%w: the handshake has not finished", ErrPeer)
	}
	return id.check(cs, x509.ExtKeyUsageAny, roles...)
}

// Peer returns the node at the other end of a connection. It fails unless the certificate is
// valid and belongs to a node of this cluster.
func (id *Identity) Peer(cs tls.ConnectionState) (Peer, error) {
	return id.established(cs, Node)
}

// Caller returns the node or operator at the other end of a connection.
func (id *Identity) Caller(cs tls.ConnectionState) (Peer, error) {
	return id.established(cs, Node, Operator)
}

// PeerName returns the name of the node at the other end of a connection.
func (id *Identity) PeerName(cs tls.ConnectionState) (string, error) {
	p, err := id.Peer(cs)
	return p.Name, err
}
