package identity

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Request holds a new private key and the certificate signing request (CSR) for it. The key never leaves the machine
// that generated it.
type Request struct {
	key *ecdsa.PrivateKey
	DER []byte // PKCS #10
}

// NewRequest generates a private key and a CSR. The CSR contains no name, because the CA assigns it.
func NewRequest() (*Request, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	return &Request{key: key, DER: der}, nil
}

// Identity combines the private key with the certificate issued for it. cert and authority, the CA certificate, are
// DER-encoded.
func (r *Request) Identity(cert, authority []byte) (*Identity, error) {
	c, err := x509.ParseCertificate(cert)
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	ca, err := x509.ParseCertificate(authority)
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	if err := c.CheckSignatureFrom(ca); err != nil {
		return nil, fmt.Errorf("identity: the certificate was not issued by the given CA: %w", err)
	}
	return newIdentity(c, r.key, []*x509.Certificate{ca})
}

// SignRequest issues a certificate for a CSR. Only the public key is taken from the CSR; everything else comes from
// spec.
func (ca *CA) SignRequest(der []byte, spec CertSpec) (cert []byte, err error) {
	req, err := x509.ParseCertificateRequest(der)
	if err != nil {
		return nil, fmt.Errorf("identity: request: %w", err)
	}
	if err := req.CheckSignature(); err != nil {
		return nil, fmt.Errorf("identity: request: %w", err)
	}
	if key, ok := req.PublicKey.(*ecdsa.PublicKey); !ok || key.Curve != elliptic.P256() {
		return nil, errors.New("identity: request: only P-256 keys are supported")
	}
	c, err := ca.Sign(req.PublicKey, spec)
	if err != nil {
		return nil, err
	}
	return c.Raw, nil
}

// Certificate returns the CA's own certificate, in DER.
func (ca *CA) Certificate() []byte { return ca.cert.Raw }

// Fingerprint returns the SHA-256 hash of the CA certificate. It lets a client verify the CA without having a copy of
// that certificate.
func (ca *CA) Fingerprint() [sha256.Size]byte { return sha256.Sum256(ca.cert.Raw) }

// IssuerTLS returns a TLS configuration for the server that receives CSRs from new nodes, which have no certificate
// yet.
func (ca *CA) IssuerTLS(alpn string, ttl time.Duration) (*tls.Config, error) {
	id, err := ca.IssueSpec(CertSpec{Name: "issuer", Role: Issuer, TTL: ttl})
	if err != nil {
		return nil, err
	}
	cert := id.loaded.Load().cert
	cert.Certificate = append(cert.Certificate, ca.cert.Raw)
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{alpn}, Certificates: []tls.Certificate{cert}, SessionTicketsDisabled: true,
	}, nil
}

// ErrNotIssuer indicates that the server is not the issuer for the CA with the expected fingerprint.
var ErrNotIssuer = errors.New("identity: the server is not the issuer for this CA")

// ToIssuerTLS returns a TLS configuration for connecting to a server that uses IssuerTLS.
func ToIssuerTLS(alpn string, fingerprint [sha256.Size]byte) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{alpn},
		InsecureSkipVerify: true, // VerifyConnection verifies the chain against the pinned CA
		VerifyConnection: func(cs tls.ConnectionState) error {
			i := slices.IndexFunc(cs.PeerCertificates, func(c *x509.Certificate) bool {
				sum := sha256.Sum256(c.Raw)
				return subtle.ConstantTimeCompare(sum[:], fingerprint[:]) == 1
			})
			if i < 0 {
				return ErrNotIssuer
			}
			roots := x509.NewCertPool()
			roots.AddCert(cs.PeerCertificates[i])
			leaf := cs.PeerCertificates[0]
			if _, err := leaf.Verify(x509.VerifyOptions{Roots: roots}); err != nil { // requires the server auth key usage by default
				return fmt.Errorf("%w: %w", ErrNotIssuer, err)
			}
			if p, err := peerFromCert(leaf); err != nil || p.Role != Issuer {
				return ErrNotIssuer
			}
			return nil
		},
	}
}
