// Package certificate loads the certificates that the node presents to browsers and SIP trunks from PEM files. The
// certificates with which nodes authenticate each other are in mesh/identity.
package certificate

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// maxFileSize limits a PEM file, in bytes. A chain of four RSA certificates takes less than 10 KiB.
const maxFileSize = 1 << 20

// Files is a TLS certificate that is reloaded when its files change, so that renewing it does not require a restart.
type Files struct {
	cert, key string // file paths
	log       *slog.Logger
	state     atomic.Pointer[state]

	mu    sync.Mutex // guards files, and serialises reloads
	files [2]version
}

type state struct {
	current *tls.Certificate
	err     error // why the files on disk are not the ones in use
}

// version holds a file's modification time, size and mode, to detect changes.
type version struct {
	at   time.Time
	size int64
	mode os.FileMode
}

// Load loads a certificate chain and its private key from PEM files.
func Load(cert, key string, log *slog.Logger) (*Files, error) {
	f := &Files{cert: cert, key: key, log: log}
	f.files = f.versions()
	current, err := Read(cert, key)
	if err != nil {
		return nil, err
	}
	f.state.Store(&state{current: current})
	return f, nil
}

func (f *Files) versions() (out [2]version) {
	for i, path := range []string{f.cert, f.key} {
		if info, err := os.Stat(path); err == nil {
			out[i] = version{info.ModTime(), info.Size(), info.Mode()}
		}
	}
	return out
}

// Get returns the certificate for a handshake (tls.Config.GetCertificate). If the changed files cannot be loaded, it
// returns the previous certificate.
func (f *Files) Get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if files := f.versions(); files != f.files {
		f.files = files // after a failure, do not retry until the files change again
		current, err := Read(f.cert, f.key)
		if err != nil {
			f.log.Warn("failed to reload the certificate; still serving the previous one", "file", f.cert, "err", err)
			current, _ = f.Current()
		}
		f.state.Store(&state{current, err})
	}
	return f.state.Load().current, nil
}

// Current returns the certificate in use, and the error of the latest reload. It does not access the disk.
func (f *Files) Current() (*tls.Certificate, error) {
	s := f.state.Load()
	return s.current, s.err
}

// Read reads a certificate chain and its private key once. Both may be in the same file.
func Read(cert, key string) (*tls.Certificate, error) {
	chain, err := readPEM(cert)
	if err != nil {
		return nil, err
	}
	private, err := readPEM(key)
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(chain, private)
	if err != nil {
		return nil, err
	}
	return &pair, nil
}

func readPEM(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxFileSize+1))
	switch {
	case err != nil:
		return nil, err
	case len(b) > maxFileSize:
		return nil, fmt.Errorf("%s is larger than %d bytes", path, maxFileSize)
	case bytes.HasPrefix(b, []byte("\xff\xfe")), bytes.HasPrefix(b, []byte("\xfe\xff")):
		return nil, fmt.Errorf("%s is encoded as UTF-16 instead of UTF-8", path)
	}
	// encoding/pem skips a block that follows a byte order mark. Concatenated files can contain several marks.
	return bytes.ReplaceAll(b, []byte("\ufeff"), nil), nil
}
