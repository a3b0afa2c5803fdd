package identity

import (
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Files in the certificate directory. ca.key exists only where certificates are issued.
const (
	caCert   = "ca.crt"
	caKey    = "ca.key"
	nodeCert = "node.crt"
	nodeKey  = "node.key"
	// Operator credentials, present on nodes that are used to administer other nodes.
	operatorCert = "operator.crt"
	operatorKey  = "operator.key"
)

// recheckInterval is the minimum interval between checks for changed files.
const recheckInterval = 5 * time.Second

// LoadDir reads ca.crt, node.crt and node.key. ca.crt may contain several CAs of the same cluster, which allows CA
// rotation. When the files change, the next handshake uses the new ones. If the new files are invalid or incomplete, or
// name another node, the old certificate stays in use.
func LoadDir(dir string) (*Identity, error) { return LoadRenewed(dir, "") }

// LoadRenewed is like LoadDir, but for a node that renews its own certificate and stores the result in the file named
// by renewed. It uses that certificate or the one in dir, whichever was issued later.
func LoadRenewed(dir, renewed string) (*Identity, error) {
	return load(&certDir{dir: dir, renewed: renewed})
}

func load(d *certDir) (*Identity, error) {
	d.checked = time.Now()
	d.stamp = d.stamps() // taken before reading, so that a concurrent change is detected later
	m, err := d.read()
	if err != nil {
		return nil, err
	}
	id := &Identity{disk: d}
	id.loaded.Store(m)
	return id, nil
}

// read returns the newest certificate.
func (d *certDir) read() (*credentials, error) {
	if d.enrolled != nil {
		return d.enrolled.certify(d.dir)
	}
	given, err := readDir(d.dir, filepath.Join(d.dir, nodeCert), filepath.Join(d.dir, nodeKey))
	if d.renewed == "" {
		return given, err
	}
	own, ownErr := readDir(d.dir, d.renewed, d.renewed)
	expired, _ := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case ownErr != nil, err != nil && expired.Reason != x509.Expired:
		return given, err
	case err != nil, !given.cert.Leaf.NotBefore.After(own.cert.Leaf.NotBefore):
		return own, nil
	}
	return given, nil
}

// LoadOperator reads ca.crt, operator.crt and operator.key. If they are missing, the error wraps fs.ErrNotExist.
func LoadOperator(dir string) (*Identity, error) {
	m, err := readDir(dir, filepath.Join(dir, operatorCert), filepath.Join(dir, operatorKey))
	if err != nil {
		return nil, err
	}
	id := &Identity{}
	id.loaded.Store(m)
	return id, nil
}

// SaveDir writes ca.crt and the identity's certificate and key: node.crt and node.key for a node, operator.crt and
// operator.key for an operator, or CredentialFile. It replaces each file atomically and makes the key readable only by its
// owner.
func (id *Identity) SaveDir(dir string) error {
	m := id.loaded.Load()
	certFile, keyFile := nodeCert, nodeKey
	if m.peer.Role == Operator {
		certFile, keyFile = operatorCert, operatorKey
	}
	key, ok := m.cert.PrivateKey.(*ecdsa.PrivateKey)
	if !ok {
		return errors.New("identity: only ECDSA keys can be saved")
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return fmt.Errorf("identity: %w", err)
	}
	var cas []byte
	for _, ca := range m.cas {
		cas = append(cas, encodePEM("CERTIFICATE", ca.Raw)...)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("identity: %w", err)
	}
	keyPEM, certPEM := encodePEM("PRIVATE KEY", der), encodePEM("CERTIFICATE", m.cert.Leaf.Raw)
	if m.peer.Role == Enrolment {
		err = writeFile(filepath.Join(dir, CredentialFile), append(keyPEM, certPEM...), 0o600)
	} else {
		err = errors.Join(writeFile(filepath.Join(dir, keyFile), keyPEM, 0o600), writeFile(filepath.Join(dir, certFile), certPEM, 0o644))
	}
	return errors.Join(err, writeFile(filepath.Join(dir, caCert), cas, 0o644))
}

// LoadCA reads a CA from ca.key and the first certificate in ca.crt.
func LoadCA(dir string) (*CA, error) {
	certs, err := readCerts(filepath.Join(dir, caCert))
	if err != nil {
		return nil, err
	}
	key, err := readKey(filepath.Join(dir, caKey))
	if err != nil {
		return nil, err
	}
	cert := certs[0]
	if !cert.IsCA || len(cert.PermittedURIDomains) != 1 {
		return nil, fmt.Errorf("identity: %s is not a maille cluster CA certificate", filepath.Join(dir, caCert))
	}
	if pub, ok := cert.PublicKey.(*ecdsa.PublicKey); !ok || !pub.Equal(key.Public()) {
		return nil, fmt.Errorf("identity: %s does not match %s", caKey, caCert)
	}
	return &CA{cluster: cert.PermittedURIDomains[0], cert: cert, key: key}, nil
}

// HasCA reports whether dir contains a readable ca.crt.
func HasCA(dir string) bool {
	_, err := readCerts(filepath.Join(dir, caCert))
	return err == nil
}

// HasCAKey reports whether dir contains ca.key.
func HasCAKey(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, caKey))
	return err == nil
}

// SameCA reports whether the ca.crt files in two directories have a CA in common.
func SameCA(dir, other string) bool {
	ours, _ := readCerts(filepath.Join(dir, caCert)) // an unreadable file has no CA in common
	theirs, _ := readCerts(filepath.Join(other, caCert))
	return slices.ContainsFunc(ours, func(c *x509.Certificate) bool { return slices.ContainsFunc(theirs, c.Equal) })
}

// Trusts reports whether ca.crt in dir contains the CA with the given fingerprint.
func Trusts(dir string, fingerprint [sha256.Size]byte) bool {
	certs, _ := readCerts(filepath.Join(dir, caCert)) // an unreadable file contains no CA
	return slices.ContainsFunc(certs, func(c *x509.Certificate) bool { return sha256.Sum256(c.Raw) == fingerprint })
}

// SaveDir writes ca.crt and ca.key. It never overwrites an existing CA.
func (ca *CA) SaveDir(dir string) error {
	der, err := x509.MarshalPKCS8PrivateKey(ca.key)
	if err != nil {
		return fmt.Errorf("identity: %w", err)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("identity: %w", err)
	}
	path := filepath.Join(dir, caKey)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("identity: %s already exists: %w", path, fs.ErrExist)
	}
	return errors.Join(
		writeFile(path, encodePEM("PRIVATE KEY", der), 0o600),
		writeFile(filepath.Join(dir, caCert), encodePEM("CERTIFICATE", ca.cert.Raw), 0o644),
	)
}

// certDir detects changes to the files in a directory by checking them whenever a handshake needs the certificate. This
// avoids a background goroutine and the risk of missed file events.
type certDir struct {
	dir      string
	renewed  string        // path of the renewed certificate and key; may be empty
	enrolled *enrolledNode // nil unless the node uses CredentialFile

	mu      sync.Mutex // guards the fields below
	stamp   fileStamps
	checked time.Time
	err     error // why the latest files were rejected
}

// refresh replaces the credentials in current if the files have changed and are valid.
func (d *certDir) refresh(current *atomic.Pointer[credentials]) {
	d.mu.Lock()
	defer d.mu.Unlock()
	t := time.Now()
	if t.Sub(d.checked) < recheckInterval {
		return
	}
	d.checked = t
	s := d.stamps()
	if s == d.stamp {
		d.err = nil
		return
	}
	m, err := d.read()
	if self := current.Load().peer.Name; err == nil && m.peer.Name != self {
		err = fmt.Errorf("identity: %s was issued to node %s, but this node is %s", filepath.Join(d.dir, nodeCert), m.peer.Name, self)
	}
	if region := current.Load().peer.Region; err == nil && d.enrolled != nil && m.peer.Region != region {
		err = fmt.Errorf("identity: %s is for region %s, but this node is in %s", filepath.Join(d.dir, CredentialFile), m.peer.Region, region)
	}
	if d.err = err; err != nil {
		return // the files may be partly replaced, so retry on the next check
	}
	d.stamp = s
	current.Store(m)
}

// fileStamps holds each file's size and modification time, for change detection.
type fileStamps [5]struct {
	size int64
	mod  time.Time
}

func (d *certDir) stamps() (s fileStamps) {
	for i, path := range []string{
		filepath.Join(d.dir, caCert), filepath.Join(d.dir, nodeCert), filepath.Join(d.dir, nodeKey), filepath.Join(d.dir, CredentialFile), d.renewed,
	} {
		if fi, err := os.Stat(path); err == nil {
			s[i].size, s[i].mod = fi.Size(), fi.ModTime()
		}
	}
	return s
}
