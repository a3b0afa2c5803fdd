package https

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"maille/mesh"
	"maille/node/config"
	"maille/node/https/certificate/certtest"
)

// caPEM is the TLS certificate of the ACME servers. There is one per process, because crypto/x509 reads SSL_CERT_FILE
// only once.
var caPEM []byte

func trustCA(t *testing.T) (file string) {
	if caPEM == nil {
		caPEM = certtest.PEM(t, day, "localhost")
	}
	file = filepath.Join(t.TempDir(), "ca.pem")
	check(t, os.WriteFile(file, caPEM, 0o600))
	t.Setenv("SSL_CERT_FILE", file)
	return file
}

func freePorts(t *testing.T, n int) (ports []int) {
	for range n {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		check(t, err)
		defer ln.Close()
		ports = append(ports, ln.Addr().(*net.TCPAddr).Port)
	}
	return ports
}

func loopback(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

// startProgram runs a program until the test ends, and waits until it accepts connections on a port.
func startProgram(t *testing.T, port int, name string, args ...string) {
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Env = append(os.Environ(), "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0", "PEBBLE_AUTHZREUSE=0")
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	poll(t, name+" listens", func() bool {
		c, err := net.Dial("tcp", loopback(port))
		return err == nil && c.Close() == nil
	})
}

func poll(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for start := time.Now(); !ok(); time.Sleep(20 * time.Millisecond) {
		if time.Since(start) > time.Minute {
			t.Fatal("timeout: " + what)
		}
	}
}

// One node obtains certificates for two names from Pebble, Let's Encrypt's test CA, which is down at first. It reuses
// them after a restart, and renews the one that is due.
func TestPebble(t *testing.T) {
	if _, err := exec.LookPath("pebble"); err != nil || testing.Short() {
		t.Skip("needs pebble (Debian package pebble), and a few seconds")
	}
	trusted, ports := trustCA(t), freePorts(t, 4)
	port, acmePort, dnsPort, managementPort := ports[0], ports[1], ports[2], ports[3]
	cfg := config.Config{
		Bind: "127.0.0.1", DataDir: t.TempDir(), TURN: config.TURN{TLS: port, Domain: turnDomain},
		HTTPS: config.HTTPS{Domain: domain, Port: port, Email: "ops@example.org", ACMEURL: "https://localhost:" + strconv.Itoa(acmePort) + "/dir"},
	}
	var s *Service
	start := func() {
		d := deps(t, cfg)
		d.Net = mesh.OS
		var err error
		s, err = New(d)
		check(t, err)
		s.Start()
	}
	served := func(name string) *x509.Certificate {
		c, err := tls.Dial("tcp", loopback(port), &tls.Config{ServerName: name, InsecureSkipVerify: true})
		if err != nil {
			return nil
		}
		defer c.Close()
		leaf := c.ConnectionState().PeerCertificates[0]
		check(t, leaf.VerifyHostname(name))
		return leaf
	}
	startProgram(t, managementPort, "pebble-challtestsrv", "-dns01", loopback(dnsPort), "-management", loopback(managementPort),
		"-defaultIPv6", "", "-http01", "", "-https01", "", "-tlsalpn01", "")
	start()
	defer func() {
		if t.Failed() {
			t.Log(s.problems())
		}
		s.Close()
	}()
	poll(t, "the failure is reported", func() bool { return strings.Contains(s.problems()[0].Text, "connection refused") })

	settings, err := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": loopback(acmePort), "certificate": trusted, "privateKey": trusted, "tlsPort": port,
	}})
	check(t, err)
	file := filepath.Join(t.TempDir(), "pebble.json")
	check(t, os.WriteFile(file, settings, 0o600))
	startProgram(t, acmePort, "pebble", "-config", file, "-dnsserver", loopback(dnsPort))
	poll(t, "both certificates are issued", func() bool { return len(s.problems()) == 0 })
	web, relay := served(domain), served(turnDomain)
	check(t, s.Close())

	var stored []string
	check(t, filepath.WalkDir(filepath.Join(cfg.DataDir, "acme"), func(path string, e fs.DirEntry, err error) error {
		check(t, err)
		if info, err := e.Info(); err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s is not private: %v, %v", path, info, err)
		}
		if !e.IsDir() {
			stored = append(stored, e.Name())
		}
		return nil
	}))
	if got := strings.Join(stored, " "); got != "account.key meet.example.org.pem turn.example.org.pem" {
		t.Errorf("stored %s", got)
	}

	check(t, s.ca.storage.saveCertificate(turnDomain, certtest.PEM(t, 0, turnDomain))) // expires now
	cfg.HTTPS.Email = "new@example.org"
	start()
	poll(t, "the expired certificate is renewed", func() bool { return served(turnDomain).Issuer.CommonName == relay.Issuer.CommonName })
	if !served(domain).Equal(web) || served(turnDomain).Equal(relay) {
		t.Error("after the restart, the wrong certificate was replaced")
	}

	// The CA cannot validate a name while the port is closed.
	check(t, s.Close())
	_, f := s.ca.order(t.Context(), "closed.example.org", nil)
	if f == nil || !f.counted || f.ownAccount || !strings.Contains(f.next, "every A and AAAA record of closed.example.org") {
		t.Errorf("with a closed port: %+v", f)
	}
}

func TestBadResponses(t *testing.T) {
	trustCA(t)
	pair, err := tls.X509KeyPair(caPEM, caPEM)
	check(t, err)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/huge" {
			_, _ = w.Write(make([]byte, maxResponseSize+1))
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.Header().Set("Retry-After", "7200")
		w.WriteHeader(http.StatusTooManyRequests)
		_, _ = io.WriteString(w, `{"type": "urn:ietf:params:acme:error:rateLimited"}`)
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	server.StartTLS()
	defer server.Close()
	order := func(path string) *failure {
		d := deps(t, config.Config{DataDir: t.TempDir(), HTTPS: config.HTTPS{ACMEURL: strings.Replace(server.URL, "127.0.0.1", "localhost", 1) + path}})
		d.Net = mesh.OS
		_, f := newACMEClient(d).order(t.Context(), domain, nil)
		return f
	}
	if f := order("/limited"); !f.counted || !f.ownAccount || time.Until(f.retryAfter) < time.Hour || !strings.Contains(f.next, "rate limit") {
		t.Errorf("rate limit: %+v", f)
	}
	if f := order("/huge"); !strings.Contains(f.reason, "too large") {
		t.Errorf("huge response: %.200s", f.reason)
	}
}
