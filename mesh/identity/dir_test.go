package identity

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestSaveAndLoadIdentityAndCA(t *testing.T) {
	ca := mustCA(t, "prod")
	dir, caDir := t.TempDir(), t.TempDir()
	if err := ca.SaveDir(caDir); err != nil {
		t.Fatal(err)
	}
	if err := ca.SaveDir(caDir); !errors.Is(err, fs.ErrExist) {
		t.Errorf("an existing CA was overwritten: %v", err)
	}
	again, err := LoadCA(caDir)
	if err != nil || again.cluster != "prod" {
		t.Fatalf("LoadCA: %v", err)
	}
	id := mustIssue(t, again, CertSpec{Name: "paris-1", Region: "paris"})
	if err := id.SaveDir(dir); err != nil {
		t.Fatal(err)
	}
	if fi, err := os.Stat(filepath.Join(dir, nodeKey)); err != nil || fi.Mode().Perm() != 0o600 {
		t.Errorf("key file: %v %v", fi.Mode(), err)
	}
	// Use the file mode that the service sets up for a non-root node.
	if err := os.Chmod(filepath.Join(dir, nodeKey), 0o640); err != nil {
		t.Fatal(err)
	}
	if err := id.SaveDir(dir); err != nil {
		t.Fatal(err)
	}
	if fi, err := os.Stat(filepath.Join(dir, nodeKey)); err != nil || fi.Mode().Perm() != 0o640 {
		t.Errorf("renewed key file: %v %v", fi.Mode(), err)
	}
	got, err := LoadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	if got.Self() != id.Self() || got.Self().Region != "paris" {
		t.Errorf("loaded %+v, saved %+v", got.Self(), id.Self())
	}
	lyon := mustIssue(t, ca, CertSpec{Name: "lyon-1"})
	if _, cerr, serr := handshake(got.ClientTLS("lyon-1", alpn), lyon.ServerTLS(alpn)); cerr != nil || serr != nil {
		t.Errorf("loaded identity: %v, %v", cerr, serr)
	}
}

func TestLoadDirRejectsDamagedFiles(t *testing.T) {
	ca := mustCA(t, "prod")
	good := func(t *testing.T) string {
		dir := t.TempDir()
		if err := mustIssue(t, ca, CertSpec{Name: "paris-1"}).SaveDir(dir); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	write := func(t *testing.T, dir, file string, b []byte) {
		if err := os.WriteFile(filepath.Join(dir, file), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, corrupt := range map[string]func(t *testing.T, dir string){
		"no key":      func(t *testing.T, dir string) { os.Remove(filepath.Join(dir, nodeKey)) },
		"empty cert":  func(t *testing.T, dir string) { write(t, dir, nodeCert, nil) },
		"garbage key": func(t *testing.T, dir string) { write(t, dir, nodeKey, []byte("no key")) },
		"huge file":   func(t *testing.T, dir string) { write(t, dir, caCert, make([]byte, maxFileSize+1)) },
		"another node's key": func(t *testing.T, dir string) {
			other := t.TempDir()
			mustIssue(t, ca, CertSpec{Name: "lyon-1"}).SaveDir(other)
			b, _ := os.ReadFile(filepath.Join(other, nodeKey))
			write(t, dir, nodeKey, b)
		},
		"another CA": func(t *testing.T, dir string) {
			write(t, dir, caCert, encodePEM("CERTIFICATE", mustCA(t, "prod").cert.Raw))
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := good(t)
			corrupt(t, dir)
			if _, err := LoadDir(dir); err == nil {
				t.Error("loaded")
			}
		})
	}
}

func TestRenewedCertificateIsUsedByNextHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := mustCA(t, "prod")
		dir := t.TempDir()
		save := func(ttl time.Duration) {
			if err := mustIssue(t, ca, CertSpec{Name: "paris-1", TTL: ttl}).SaveDir(dir); err != nil {
				t.Fatal(err)
			}
		}
		save(time.Hour)
		paris, err := LoadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		lyon := mustIssue(t, ca, CertSpec{Name: "lyon-1"})
		server := paris.ServerTLS(alpn) // created once, as a listener does
		call := func() error {
			_, cerr, _ := handshake(lyon.ClientTLS("paris-1", alpn), server)
			return cerr
		}
		if err := call(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Hour)
		if err := call(); err == nil {
			t.Fatal("an expired certificate was accepted")
		}
		save(DefaultTTL)
		time.Sleep(recheckInterval)
		if err := call(); err != nil {
			t.Fatalf("after renewal: %v", err)
		}
		if err := os.WriteFile(filepath.Join(dir, nodeCert), []byte("half a f"), 0o600); err != nil {
			t.Fatal(err)
		}
		time.Sleep(recheckInterval)
		if err := call(); err != nil {
			t.Fatalf("with a damaged file: %v", err)
		}
		if err := paris.Unused(); err == nil || !strings.Contains(err.Error(), nodeCert) {
			t.Errorf("Unused() with a damaged file = %v", err)
		}
		if err := mustIssue(t, ca, CertSpec{Name: "nice-1"}).SaveDir(dir); err != nil {
			t.Fatal(err)
		}
		time.Sleep(recheckInterval)
		if paris.Name() != "paris-1" {
			t.Errorf("a running node was renamed to %q", paris.Name())
		}
		if err := paris.Unused(); err == nil || !strings.Contains(err.Error(), "nice-1") {
			t.Errorf("Unused() with another node's certificate = %v", err)
		}
		save(DefaultTTL)
		time.Sleep(recheckInterval)
		if err := paris.Unused(); err != nil {
			t.Errorf("Unused() with a valid certificate = %v", err)
		}
	})
}

// During a CA rotation, nodes with certificates from either CA trust each other.
func TestCARotation(t *testing.T) {
	old, next := mustCA(t, "prod"), mustCA(t, "prod")
	both := append(encodePEM("CERTIFICATE", old.cert.Raw), encodePEM("CERTIFICATE", next.cert.Raw)...)
	load := func(ca *CA, name string) *Identity {
		dir := t.TempDir()
		if err := mustIssue(t, ca, CertSpec{Name: name}).SaveDir(dir); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, caCert), both, 0o600); err != nil {
			t.Fatal(err)
		}
		id, err := LoadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	a, b := load(old, "paris-1"), load(next, "lyon-1")
	if _, cerr, serr := handshake(a.ClientTLS("lyon-1", alpn), b.ServerTLS(alpn)); cerr != nil || serr != nil {
		t.Errorf("old calls new: %v, %v", cerr, serr)
	}
	if _, cerr, serr := handshake(b.ClientTLS("paris-1", alpn), a.ServerTLS(alpn)); cerr != nil || serr != nil {
		t.Errorf("new calls old: %v, %v", cerr, serr)
	}
}
