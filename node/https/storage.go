package https

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"maille/mesh/filesystem"
	"maille/node/https/certificate"
)

// storage is the directory that holds the account key and the certificates from one CA. Only the node's user can read
// it. A certificate shares a file with its key, so that both are replaced in one step.
type storage string

// storageFor keeps CAs apart, so that a test CA's certificate is not served after acme_url has changed.
func storageFor(dataDir, directoryURL string) storage {
	sum := sha256.Sum256([]byte(directoryURL))
	return storage(filepath.Join(dataDir, "acme", hex.EncodeToString(sum[:8])))
}

// caID identifies the CA, equally on all nodes.
func (s storage) caID() string { return filepath.Base(string(s)) }

func (s storage) path(file string) string { return filepath.Join(string(s), file) }

func (s storage) loadCertificate(name string) (*tls.Certificate, error) {
	return certificate.Read(s.path(name+".pem"), s.path(name+".pem"))
}

func (s storage) saveCertificate(name string, chainAndKey []byte) error {
	return s.write(name+".pem", chainAndKey)
}

// encode returns a certificate's chain and key in PEM format.
func encode(c *tls.Certificate) (chainAndKey []byte, err error) {
	for _, der := range c.Certificate {
		chainAndKey = append(chainAndKey, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	key, err := x509.MarshalPKCS8PrivateKey(c.PrivateKey)
	return append(chainAndKey, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...), err
}

// decode is the inverse of encode. It fails unless the certificate is for the given name.
func decode(name string, chainAndKey []byte) (*tls.Certificate, error) {
	c, err := tls.X509KeyPair(chainAndKey, chainAndKey)
	if err != nil {
		return nil, err
	}
	return &c, c.Leaf.VerifyHostname(name)
}

// accountKey returns the key of the ACME account, and creates it on first use.
func (s storage) accountKey() (crypto.Signer, error) {
	const file = "account.key"
	b, err := os.ReadFile(s.path(file))
	if errors.Is(err, fs.ErrNotExist) {
		key, encoded, err := newKey()
		if err != nil {
			return nil, err
		}
		return key, s.write(file, encoded)
	}
	if err != nil {
		return nil, err
	}
	if block, _ := pem.Decode(b); block != nil {
		if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
			return key, nil
		}
	}
	return nil, fmt.Errorf("%s is damaged; delete it to create a new account", s.path(file))
}

// newKey returns a private key and its PEM encoding. ECDSA keeps handshakes cheap for the server.
func newKey() (crypto.Signer, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalECPrivateKey(key)
	return key, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), err
}

// write replaces a file atomically.
func (s storage) write(file string, b []byte) error {
	if err := os.MkdirAll(string(s), 0o700); err != nil {
		return err
	}
	return filesystem.WriteFile(s.path(file), b, 0o600)
}
