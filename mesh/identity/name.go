package identity

import (
	"crypto/x509"
	"fmt"
	"net/netip"
	"net/url"
	"strings"
)

// Role determines what the holder of a certificate may do.
type Role string

const (
	Node      Role = "node"      // connects to other nodes
	Operator  Role = "operator"  // may only call the operator service, on any node
	Issuer    Role = "issuer"    // issues certificates to new nodes; not accepted as a peer by nodes
	Enrolment Role = "enrolment" // signs the certificates of one region's nodes; not accepted as a peer by nodes
)

// usages returns the extended key usages for the role's certificates. Nodes act as both TLS client and server.
func (r Role) usages() []x509.ExtKeyUsage {
	switch r {
	case Operator:
		return []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	case Issuer:
		return []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	}
	return []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth}
}

// scheme is the scheme of the URI in each certificate.
const scheme = "maille"

// maxNameLength is the maximum length of a DNS label, because names are used as TLS server names.
const maxNameLength = 63

// Peer is the identity that a certificate asserts for its holder.
type Peer struct {
	Name    string
	Cluster string
	Role    Role
	Region  string // empty for operators
	// Credential is the ID of the enrolment credential that signed a node's certificate. It is empty if the CA did.
	Credential string
}

// ValidName returns an error unless s is a valid name for a node, an operator or a cluster. A name consists of 1 to 63
// characters from a-z, 0-9, '-', '_' and '.', and starts and ends with a letter or digit. IP addresses are not allowed,
// because TLS verifies them differently.
func ValidName(s string) error {
	if s == "" || len(s) > maxNameLength {
		return fmt.Errorf("identity: name %q must be 1 to %d characters long", s, maxNameLength)
	}
	for i, c := range s {
		inner := i > 0 && i < len(s)-1
		switch {
		case c >= 'a' && c <= 'z', c >= '0' && c <= '9':
		case inner && (c == '-' || c == '_' || c == '.'):
		default:
			return fmt.Errorf("identity: name %q may only contain a-z, 0-9, '-', '_' and '.', and must start and end with a letter or digit", s)
		}
	}
	if strings.Contains(s, "..") {
		return fmt.Errorf("identity: name %q contains consecutive dots", s)
	}
	if _, err := netip.ParseAddr(s); err == nil {
		return fmt.Errorf("identity: name %q is an IP address", s)
	}
	return nil
}

func (p Peer) uri() *url.URL {
	return &url.URL{Scheme: scheme, Host: p.Cluster, Path: "/" + string(p.Role) + "/" + p.Name}
}

// peerFromCert reads the peer from a certificate whose chain was verified.
func peerFromCert(c *x509.Certificate) (Peer, error) {
	var found *url.URL
	for _, u := range c.URIs {
		if u.Scheme != scheme {
			continue
		}
		if found != nil {
			return Peer{}, fmt.Errorf("identity: certificate of %q has two %s URIs", c.Subject.CommonName, scheme)
		}
		found = u
	}
	if found == nil {
		return Peer{}, fmt.Errorf("identity: certificate of %q is not a maille cluster certificate", c.Subject.CommonName)
	}
	role, name, _ := strings.Cut(strings.TrimPrefix(found.Path, "/"), "/")
	p := Peer{Name: name, Cluster: found.Host, Role: Role(role)}
	if p.Role != Node && p.Role != Operator && p.Role != Issuer && p.Role != Enrolment {
		return Peer{}, fmt.Errorf("identity: unknown role in %s", found)
	}
	if err := ValidName(p.Name); err != nil {
		return Peer{}, fmt.Errorf("%w in %s", err, found)
	}
	if len(c.Subject.OrganizationalUnit) > 0 {
		p.Region = c.Subject.OrganizationalUnit[0]
	}
	return p, nil
}
