package turn

import (
	"crypto/tls"
	"log/slog"
	"os"
	"sync"
	"time"
)

// Certificate is a TLS certificate that is reloaded when its files change, so that renewing it does not require a
// restart.
type Certificate struct {
	cert, key string // file paths
	log       *slog.Logger

	mu      sync.Mutex // guards the fields below
	files   [2]version
	current *tls.Certificate
}

// version holds a file's modification time and size, to detect changes.
type version struct {
	at   time.Time
	size int64
}

// LoadCertificate loads a certificate chain and its private key from PEM files.
func LoadCertificate(cert, key string, log *slog.Logger) (*Certificate, error) {
	c := &Certificate{cert: cert, key: key, log: log}
	return c, c.load(c.versions())
}

func (c *Certificate) versions() (out [2]version) {
	for i, path := range []string{c.cert, c.key} {
		if info, err := os.Stat(path); err == nil {
			out[i] = version{info.ModTime(), info.Size()}
		}
	}
	return out
}

func (c *Certificate) load(files [2]version) error {
	cert, err := tls.LoadX509KeyPair(c.cert, c.key)
	if err != nil {
		return err
	}
	c.current, c.files = &cert, files
	return nil
}

// Get returns the certificate for a handshake (tls.Config.GetCertificate). If the changed files cannot be loaded, it
// returns the previous certificate.
func (c *Certificate) Get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if files := c.versions(); files != c.files {
		if err := c.load(files); err != nil {
			c.log.Warn("failed to reload the certificate; still serving the previous one", "file", c.cert, "err", err)
			c.files = files // do not retry until the files change again
		}
	}
	return c.current, nil
}
