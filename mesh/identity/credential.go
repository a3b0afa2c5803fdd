package identity

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base32"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	// CredentialFile holds the key and the certificate of an enrolment credential, in a certificate directory.
	CredentialFile = "credential.pem"

	// keyHashLength is the number of base32 characters that bind a name to a key. Forging them takes 2^80 attempts.
	keyHashLength = 16
	// A credential's ID ends in random characters and a checksum. The cluster has no list of credentials, so without the
	// checksum a mistyped ID could be revoked in place of the real one.
	idRandomLength, idChecksumLength = 6, 3

	nameAlphabet = "abcdefghijklmnopqrstuvwxyz234567"
)

var nameEncoding = base32.NewEncoding(nameAlphabet)

// ErrEnrolled means that a node's certificate comes from an enrolment credential, so the CA cannot renew it.
var ErrEnrolled = errors.New("identity: the node renews its certificate when its enrolment credential is replaced")

// IssueCredential creates an enrolment credential for a region. Its Name is its ID. A ttl of 0 means DefaultTTL.
func (ca *CA) IssueCredential(region string, ttl time.Duration) (*Identity, error) {
	id := shorten(region, idRandomLength+idChecksumLength) + "-" + strings.ToLower(rand.Text()[:idRandomLength])
	return ca.IssueSpec(CertSpec{Name: id + shortHash([]byte(id), idChecksumLength), Role: Enrolment, Region: region, TTL: ttl})
}

// ValidCredentialID reports whether id has the form and the checksum of an ID from IssueCredential.
func ValidCredentialID(id string) bool {
	n := len(id) - idChecksumLength
	return n > 0 && ValidName(id) == nil && id[n:] == shortHash([]byte(id[:n]), idChecksumLength)
}

func shortHash(b []byte, length int) string {
	sum := sha256.Sum256(b)
	return nameEncoding.EncodeToString(sum[:])[:length]
}

// shorten truncates the first part of a name, to leave room for a hyphen and a suffix.
func shorten(prefix string, suffixLength int) string {
	return prefix[:min(len(prefix), maxNameLength-suffixLength-1)]
}

// UsesCredential reports whether a node with this certificate directory enrols itself. Its own certificate takes
// precedence over a credential.
func UsesCredential(dir string) bool {
	_, credentialErr := os.Stat(filepath.Join(dir, CredentialFile))
	_, certErr := os.Stat(filepath.Join(dir, nodeCert))
	return credentialErr == nil && errors.Is(certErr, fs.ErrNotExist)
}

// DescribeCredential returns the ID (as Name), the cluster and the region of the credential in dir. It fails if the
// credential has expired.
func DescribeCredential(dir string) (Peer, error) {
	m, err := readCredential(dir)
	if err != nil {
		return Peer{}, err
	}
	return m.peer, nil
}

func readCredential(dir string) (*credentials, error) {
	file := filepath.Join(dir, CredentialFile)
	m, err := readDir(dir, file, file)
	if err == nil && m.peer.Role != Enrolment {
		return nil, fmt.Errorf("identity: %s is not an enrolment credential", file)
	}
	return m, err
}

// Enrol returns the identity of a node that signs its own certificate with the credential in dir. The node's private key
// is in keyFile, which Enrol creates if necessary, and its name is that of EnrolledName. When the credential is replaced,
// the node renews its certificate and keeps its name.
func Enrol(dir, keyFile, prefix string) (*Identity, error) {
	key, err := readKey(keyFile)
	if errors.Is(err, fs.ErrNotExist) {
		key, err = createKey(keyFile)
	}
	if err != nil {
		return nil, err
	}
	name, err := nameFor(key, prefix)
	if err != nil {
		return nil, err
	}
	return load(&certDir{dir: dir, enrolled: &enrolledNode{name: name, key: key}})
}

// EnrolledName returns prefix followed by a hash of the key in keyFile, unless prefix already ends in that hash. Before
// the node has enrolled, the error wraps fs.ErrNotExist.
func EnrolledName(keyFile, prefix string) (string, error) {
	key, err := readKey(keyFile)
	if err != nil {
		return "", err
	}
	return nameFor(key, prefix)
}

func nameFor(key *ecdsa.PrivateKey, prefix string) (string, error) {
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return "", fmt.Errorf("identity: %w", err)
	}
	suffix := keySuffix(public)
	return shorten(strings.TrimSuffix(prefix, suffix), keyHashLength) + suffix, nil
}

func keySuffix(publicKey []byte) string { return "-" + shortHash(publicKey, keyHashLength) }

// MayBeEnrolled reports whether a name has the form of an enrolled node's. If not, the CA has issued its certificate.
func MayBeEnrolled(name string) bool {
	i := strings.LastIndexByte(name, '-')
	return i >= 0 && len(name[i+1:]) == keyHashLength && strings.Trim(name[i+1:], nameAlphabet) == ""
}

func createKey(file string) (*ecdsa.PrivateKey, error) {
	r, err := NewRequest()
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(r.key)
	if err == nil {
		err = os.MkdirAll(filepath.Dir(file), 0o700)
	}
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	return r.key, writeFile(file, encodePEM("PRIVATE KEY", der), 0o600)
}

// enrolledNode is the part of an enrolled node's identity that outlives its credentials.
type enrolledNode struct {
	name string
	key  *ecdsa.PrivateKey
}

// certify signs a certificate with the credential in dir. Both expire together.
func (n *enrolledNode) certify(dir string) (*credentials, error) {
	credential, err := readCredential(dir)
	if err != nil {
		return nil, err
	}
	parent := credential.cert.Leaf
	signer := CA{cluster: credential.peer.Cluster, cert: parent, key: credential.cert.PrivateKey.(*ecdsa.PrivateKey)}
	cert, err := signer.Sign(n.key.Public(), CertSpec{Name: n.name, Region: credential.peer.Region, TTL: time.Until(parent.NotAfter)})
	if err != nil {
		return nil, err
	}
	m, err := newCredentials(cert, n.key, credential.cas)
	if err != nil {
		return nil, err
	}
	m.cert.Certificate, m.peer.Credential = append(m.cert.Certificate, parent.Raw), credential.peer.Name
	return m, nil
}

// enrolledPeer returns the node that a verified credential vouches for. The credential's holder chooses every field of
// leaf, so its validity period means nothing, and the rest must stay within what the credential grants.
func enrolledPeer(leaf, credential *x509.Certificate) (Peer, error) {
	grant, err := peerFromCert(credential)
	if err != nil {
		return Peer{}, err
	}
	if grant.Role != Enrolment {
		return Peer{}, fmt.Errorf("%q is not an enrolment credential", grant.Name)
	}
	if err := credential.CheckSignature(x509.ECDSAWithSHA256, leaf.RawTBSCertificate, leaf.Signature); err != nil {
		return Peer{}, fmt.Errorf("the certificate was not signed with credential %s: %w", grant.Name, err)
	}
	p, err := peerFromCert(leaf)
	switch {
	case err != nil:
		return Peer{}, err
	case p.Role != Node || p.Cluster != grant.Cluster || p.Region != grant.Region:
		return Peer{}, fmt.Errorf("credential %s only enrols nodes in region %s of cluster %s", grant.Name, grant.Region, grant.Cluster)
	case !strings.HasSuffix(p.Name, keySuffix(leaf.RawSubjectPublicKeyInfo)):
		return Peer{}, fmt.Errorf("the name %q belongs to another key", p.Name)
	}
	p.Credential = grant.Name
	return p, nil
}
