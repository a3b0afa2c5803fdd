package identity

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"net"
	"net/url"
	"time"
)

// Default lifetimes of certificates and of the CA. The CA is valid for ten times as long as a certificate, so that it
// rarely has to be replaced.
const (
	DefaultTTL = 365 * 24 * time.Hour
	CATTL      = 10 * DefaultTTL
)

// clockSkew is the tolerated clock difference between hosts. If clocks differ by more, one host rejects a certificate
// that the other has just issued.
const clockSkew = 5 * time.Minute

// CA issues the certificates of one cluster. Its key should be kept only on the node that issues certificates, or
// outside the cluster.
type CA struct {
	cluster string
	cert    *x509.Certificate
	key     *ecdsa.PrivateKey
}

// CertSpec specifies the contents of a certificate.
type CertSpec struct {
	Name   string
	Role   Role // empty means Node
	Region string
	Hosts  []string      // additional DNS names and IP addresses, for tools that check them
	TTL    time.Duration // 0 means DefaultTTL
}

// NewCA creates an in-memory CA for the cluster. A ttl of 0 means CATTL.
func NewCA(cluster string, ttl time.Duration) (*CA, error) {
	if err := ValidName(cluster); err != nil {
		return nil, err
	}
	if ttl == 0 {
		ttl = CATTL
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	now := time.Now()
	tmpl := &x509.Certificate{
		SerialNumber:          serial(),
		Subject:               pkix.Name{CommonName: "maille cluster " + cluster},
		NotBefore:             now.Add(-clockSkew),
		NotAfter:              now.Add(ttl),
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true,
		// The name constraint makes verifiers reject certificates from this CA that name another cluster.
		PermittedDNSDomainsCritical: true,
		PermittedURIDomains:         []string{cluster},
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	return &CA{cluster: cluster, cert: cert, key: key}, nil
}

// Issue creates a key and a certificate for a node. A ttl of 0 means DefaultTTL.
func (ca *CA) Issue(node, region string, hosts []string, ttl time.Duration) (*Identity, error) {
	return ca.IssueSpec(CertSpec{Name: node, Region: region, Hosts: hosts, TTL: ttl})
}

// IssueSpec creates a key and a certificate according to g.
func (ca *CA) IssueSpec(g CertSpec) (*Identity, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	cert, err := ca.Sign(key.Public(), g)
	if err != nil {
		return nil, err
	}
	return newIdentity(cert, key, []*x509.Certificate{ca.cert})
}

// Sign issues a certificate for a key that was created elsewhere, so that the private key never
// leaves its node.
func (ca *CA) Sign(pub crypto.PublicKey, g CertSpec) (*x509.Certificate, error) {
	if g.Role == "" {
		g.Role = Node
	}
	if g.TTL == 0 {
		g.TTL = DefaultTTL
	}
	if err := ValidName(g.Name); err != nil {
		return nil, err
	}
	peer := Peer{Name: g.Name, Cluster: ca.cluster, Role: g.Role, Region: g.Region}
	now := time.Now()
	tmpl := &x509.Certificate{
		SerialNumber: serial(),
		Subject:      pkix.Name{CommonName: g.Name},
		NotBefore:    now.Add(-clockSkew),
		NotAfter:     now.Add(g.TTL),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  g.Role.usages(),
		URIs:         []*url.URL{peer.uri()},
		DNSNames:     []string{g.Name},
	}
	if g.Region != "" {
		tmpl.Subject.OrganizationalUnit = []string{g.Region}
	}
	for _, h := range g.Hosts {
		if ip := net.ParseIP(h); ip != nil {
			tmpl.IPAddresses = append(tmpl.IPAddresses, ip)
		} else if h != g.Name {
			tmpl.DNSNames = append(tmpl.DNSNames, h)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, ca.cert, pub, ca.key)
	if err != nil {
		return nil, fmt.Errorf("identity: certificate for %q: %w", g.Name, err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("identity: certificate for %q: %w", g.Name, err)
	}
	return cert, nil
}

// serial returns a random serial number, so that two CAs of the same cluster never use the same one. RFC 5280 4.1.2.2
// requires a positive number of at most 20 bytes.
func serial() *big.Int {
	n, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		panic(err) // crypto/rand never fails since Go 1.24
	}
	return n.Add(n, big.NewInt(1))
}
