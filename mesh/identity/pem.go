package identity

import (
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"maille/mesh/filesystem"
)

// maxFileSize is the maximum size of a certificate or key file, in bytes.
const maxFileSize = 256 << 10

func readDir(dir, certFile, keyFile string) (*credentials, error) {
	cas, err := readCerts(filepath.Join(dir, caCert))
	if err != nil {
		return nil, err
	}
	certs, err := readCerts(certFile)
	if err != nil {
		return nil, err
	}
	key, err := readKey(keyFile)
	if err != nil {
		return nil, err
	}
	m, err := newCredentials(certs[0], key, cas)
	if err != nil {
		return nil, fmt.Errorf("%w (in %s)", err, filepath.Dir(certFile))
	}
	if err := m.verify(); err != nil {
		return nil, fmt.Errorf("identity: %s: %w", certFile, err)
	}
	return m, nil
}

func readCerts(path string) ([]*x509.Certificate, error) {
	b, err := readFile(path)
	if err != nil {
		return nil, err
	}
	var certs []*x509.Certificate
	for {
		var block *pem.Block
		if block, b = pem.Decode(b); block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("identity: %s: %w", path, err)
		}
		certs = append(certs, c)
	}
	if len(certs) == 0 {
		return nil, fmt.Errorf("identity: %s contains no certificate", path)
	}
	return certs, nil
}

func readKey(path string) (*ecdsa.PrivateKey, error) {
	b, err := readFile(path)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(b)
	if block == nil || block.Type != "PRIVATE KEY" {
		return nil, fmt.Errorf("identity: %s contains no PKCS #8 private key", path)
	}
	k, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("identity: %s: %w", path, err)
	}
	key, ok := k.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("identity: %s is not an ECDSA key", path)
	}
	return key, nil
}

func readFile(path string) ([]byte, error) {
	fi, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	if fi.Size() > maxFileSize {
		return nil, fmt.Errorf("identity: %s is larger than %d bytes", path, maxFileSize)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	return b, nil
}

// writeFile keeps the owner and mode of an existing file, so that a node running as a different user can read its new key.
func writeFile(path string, b []byte, mode fs.FileMode) error {
	if err := filesystem.UpdateFile(path, b, mode); err != nil {
		return fmt.Errorf("identity: %w", err)
	}
	return nil
}

func encodePEM(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}
