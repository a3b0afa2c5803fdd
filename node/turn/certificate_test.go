package turn

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// issue writes a certificate for name and its key, and sets the files' modification time to written.
func issue(t *testing.T, dir, name string, written time.Time) (cert, key string) {
	t.Helper()
	private := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))(t)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC),
	}
	der := must(x509.CreateCertificate(rand.Reader, template, template, private.Public(), private))(t)
	cert, key = filepath.Join(dir, "turn.crt"), filepath.Join(dir, "turn.key")
	for path, block := range map[string]*pem.Block{
		cert: {Type: "CERTIFICATE", Bytes: der}, key: {Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(private))(t)},
	} {
		if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, written, written); err != nil {
			t.Fatal(err)
		}
	}
	return cert, key
}

func selfSigned(t *testing.T) func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	cert, key := issue(t, t.TempDir(), "turn.example.org", time.Unix(1, 0))
	return must(LoadCertificate(cert, key, slog.New(slog.DiscardHandler)))(t).Get
}

func overTLS(t *testing.T, conn net.Conn) net.Conn {
	t.Helper()
	c := tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
	// Handshake now. Otherwise a concurrent Read and Write would both start it, and one would block on a mutex, which
	// stalls the synctest clock.
	if err := c.Handshake(); err != nil {
		t.Fatal(err)
	}
	return c
}

// A renewed certificate is used without a restart, and an unreadable one is ignored.
func TestCertificateReload(t *testing.T) {
	dir := t.TempDir()
	cert, key := issue(t, dir, "old", time.Unix(1, 0))
	c := must(LoadCertificate(cert, key, slog.New(slog.DiscardHandler)))(t)
	serves := func(want string) {
		t.Helper()
		have := must(c.Get(nil))(t)
		if got := have.Leaf.Subject.CommonName; got != want {
			t.Errorf("serves the certificate of %q, want %q", got, want)
		}
	}
	serves("old")
	issue(t, dir, "new", time.Unix(2, 0))
	serves("new")
	if err := os.WriteFile(cert, []byte("half a certif"), 0o600); err != nil {
		t.Fatal(err)
	}
	serves("new")
	issue(t, dir, "newest", time.Unix(3, 0))
	serves("newest")
	if _, err := LoadCertificate(cert, filepath.Join(dir, "none"), nil); err == nil {
		t.Error("no error for a missing key file")
	}
}
