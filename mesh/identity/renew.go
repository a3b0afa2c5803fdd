package identity

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
)

// Renewal is a node's request for a new certificate. It is signed, so nodes that forward it cannot tamper with it.
type Renewal struct {
	CSR         []byte // PKCS #10 request for the new key
	Certificate []byte // the certificate to renew, in DER
	Proof       []byte // signature of CSR, made with the key of Certificate
}

// renewalDigest returns the digest that Proof signs.
func renewalDigest(csr []byte) []byte {
	sum := sha256.Sum256(append([]byte("maille renewal\x00"), csr...))
	return sum[:]
}

// Renewal returns a renewal request for this node's certificate, and the new private key.
func (id *Identity) Renewal() (*Renewal, *Request, error) {
	m := id.credentials()
	key, ok := m.cert.PrivateKey.(*ecdsa.PrivateKey)
	if !ok {
		return nil, nil, errors.New("identity: only ECDSA keys can be renewed")
	}
	next, err := NewRequest()
	if err != nil {
		return nil, nil, err
	}
	proof, err := ecdsa.SignASN1(rand.Reader, key, renewalDigest(next.DER))
	return &Renewal{CSR: next.DER, Certificate: m.cert.Leaf.Raw, Proof: proof}, next, err
}

// Renew issues a new DER-encoded certificate for the requesting node. It asserts the same identity as the old
// certificate, which may have expired.
func (ca *CA) Renew(r *Renewal) (cert []byte, peer Peer, err error) {
	old, err := x509.ParseCertificate(r.Certificate)
	if err == nil && strings.HasSuffix(old.Subject.CommonName, keySuffix(old.RawSubjectPublicKeyInfo)) {
		return nil, Peer{}, ErrEnrolled
	}
	if err == nil {
		err = old.CheckSignatureFrom(ca.cert)
	}
	if err != nil {
		return nil, Peer{}, fmt.Errorf("identity: the certificate to renew was not issued by this CA: %w", err)
	}
	if peer, err = peerFromCert(old); err != nil || peer.Role != Node {
		return nil, peer, errors.Join(errors.New("identity: only node certificates can be renewed"), err)
	}
	key, ok := old.PublicKey.(*ecdsa.PublicKey)
	if !ok || !ecdsa.VerifyASN1(key, renewalDigest(r.CSR), r.Proof) {
		return nil, peer, fmt.Errorf("identity: the renewal request for %s was not signed by %s", peer.Name, peer.Name)
	}
	hosts := old.DNSNames
	for _, ip := range old.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	cert, err = ca.SignRequest(r.CSR, CertSpec{Name: peer.Name, Region: peer.Region, Hosts: hosts})
	return cert, peer, err
}

// Use replaces this node's certificate with a new DER-encoded one. key is the private key that Renewal returned.
func (id *Identity) Use(key *Request, cert []byte) error {
	c, err := x509.ParseCertificate(cert)
	if err != nil {
		return fmt.Errorf("identity: %w", err)
	}
	current := id.credentials()
	next, err := newCredentials(c, key.key, current.cas)
	if err == nil {
		err = next.verify()
	}
	if err != nil {
		return err
	}
	if next.peer != current.peer {
		return fmt.Errorf("identity: the new certificate is for %+v, but this node is %+v", next.peer, current.peer)
	}
	if id.disk != nil {
		if err := id.disk.save(next); err != nil {
			return err
		}
	}
	id.loaded.Store(next)
	return nil
}

// verify returns an error unless the certificate was issued by a trusted CA and is currently valid.
func (m *credentials) verify() error {
	_, err := m.cert.Leaf.Verify(x509.VerifyOptions{Roots: m.roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	return err
}

// save writes a renewed certificate to disk.
func (d *certDir) save(m *credentials) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.renewed == "" {
		return errors.New("identity: no file is configured for storing a renewed certificate")
	}
	key, err := x509.MarshalPKCS8PrivateKey(m.cert.PrivateKey)
	if err != nil {
		return fmt.Errorf("identity: %w", err)
	}
	// The key and certificate share one file, so that they can never be mismatched.
	both := append(encodePEM("PRIVATE KEY", key), encodePEM("CERTIFICATE", m.cert.Leaf.Raw)...)
	return writeFile(d.renewed, both, 0o600)
}
