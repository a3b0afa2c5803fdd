package doctor

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io/fs"
	"math/big"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
	"maille/mesh"
	"maille/node/config"
	"maille/node/egress/compose"
)

const (
	domain = "meet.example.org"
	public = "192.0.2.10"
	day    = 24 * time.Hour
)

// fixture is a healthy machine on a simulated network. The node is not running.
type fixture struct {
	t *testing.T
	Machine
	cfg   config.Config
	files map[string]string
	names map[string]string
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// issue writes a certificate with a lifetime of 90 days, and makes the machine trust it.
func (f *fixture) issue(name string, left time.Duration) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	f.must(err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{name}, NotBefore: f.Now.Add(left - 90*day), NotAfter: f.Now.Add(left)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	f.must(err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	f.must(err)
	f.files["crt"] = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	f.files["key"] = string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))
	f.Roots.AppendCertsFromPEM([]byte(f.files["crt"]))
}

// run makes the node appear to be running. Its HTTPS port serves the issued certificate, or none.
func (f *fixture) run(withCertificate bool) {
	f.Running = true
	server := new(tls.Config)
	if withCertificate {
		pair, err := f.ReadCertificate("crt", "key")
		f.must(err)
		server.Certificates = []tls.Certificate{*pair}
	}
	for _, l := range f.cfg.Listeners() {
		if l.Network != "tcp" {
			continue
		}
		ln, err := f.Net.Listen("tcp", f.cfg.BindAddr(l.Port))
		f.must(err)
		f.t.Cleanup(func() { _ = ln.Close() })
		go func() {
			for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
				_ = tls.Server(conn, server).Handshake()
				_ = conn.Close()
			}
		}()
	}
}

// serveModels configures a speech and chat server that answers after delay, and accepts only the key "right".
func (f *fixture) serveModels(delay time.Duration, speechKey, chatKey string) {
	const addr = public + ":8080"
	f.cfg.Transcribe.ModelServer = config.ModelServer{URL: "http://" + addr, Key: speechKey}
	f.cfg.Transcribe.Minutes.ModelServer = config.ModelServer{URL: "http://" + addr, Key: chatKey}
	ln, err := f.Net.Listen("tcp", addr)
	f.must(err)
	server := http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if time.Sleep(delay); r.Header.Get("Authorization") != "Bearer right" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = w.Write([]byte(`{"text":"Welcome.","choices":[{}]}`))
	})}
	f.t.Cleanup(func() { _ = server.Close() })
	go server.Serve(ln)
}

// occupied is a network on which another program has the UDP media port.
type occupied struct{ mesh.Net }

func (o occupied) ListenPacket(network, addr string) (net.PacketConn, error) {
	if strings.HasSuffix(addr, ":7882") {
		return nil, &mesh.PortInUseError{Network: network, Addr: addr}
	}
	return o.Net.ListenPacket(network, addr)
}

func newFixture(t *testing.T) *fixture {
	network := sim.New(1)
	t.Cleanup(network.Close)
	f := &fixture{
		t: t, cfg: config.Default(), names: map[string]string{domain: public},
		files: map[string]string{"/proc/sys/net/core/rmem_max": "8388608\n", "/proc/sys/net/core/wmem_max": "8388608\n"},
	}
	f.cfg.Bind, f.cfg.Advertise = public, public
	f.cfg.HTTPS.Domain, f.cfg.HTTPS.Cert, f.cfg.HTTPS.Key = domain, "crt", "key"
	f.Machine = Machine{
		Now: time.Now(), Net: network.Host(domain, "paris", public), Roots: x509.NewCertPool(),
		Synchronised: func() (bool, error) { return true, nil },
		Encrypted:    func(string) (string, error) { return "dm-crypt", nil },
		Effects:      true,
		FFmpeg:       func(context.Context) error { return nil },
		ReadFile: func(name string) ([]byte, error) {
			if text, ok := f.files[name]; ok {
				return []byte(text), nil
			}
			return nil, fs.ErrNotExist
		},
		ReadCertificate: func(cert, key string) (*tls.Certificate, error) {
			pair, err := tls.X509KeyPair([]byte(f.files[cert]), []byte(f.files[key]))
			return &pair, err
		},
		Lookup: func(_ context.Context, host string) ([]netip.Addr, error) {
			if ip, ok := f.names[host]; ok {
				host = ip
			}
			var found []netip.Addr
			for ip := range strings.FieldsSeq(host) {
				addr, err := netip.ParseAddr(ip)
				if err != nil {
					return nil, err
				}
				found = append(found, addr)
			}
			return found, nil
		},
	}
	f.issue(domain, 60*day)
	return f
}

func TestExamine(t *testing.T) {
	for name, tc := range map[string]struct {
		spoil  func(*fixture)
		check  string
		status Status
		text   string
	}{
		"healthy":             {spoil: func(*fixture) {}},
		"healthy and running": {spoil: func(f *fixture) { f.run(true) }},
		"ACME before start":   {spoil: func(f *fixture) { f.cfg.HTTPS.Cert = "" }},
		"no DNS record":       {func(f *fixture) { clear(f.names) }, "dns", Failed, "meet.example.org does not resolve"},
		"another machine":     {func(f *fixture) { f.names[domain] = "192.0.2.99" }, "dns", Warning, "resolves to 192.0.2.99"},
		"private address":     {func(f *fixture) { f.cfg.Advertise, f.names[domain] = "10.0.0.1", "10.0.0.1" }, "dns", Warning, "not a public address"},
		"shared name":         {spoil: func(f *fixture) { f.Peers, f.names[domain] = 2, "192.0.2.20 "+public }},
		"one entry":           {func(f *fixture) { f.Peers, f.names[domain] = 2, "2001:db8::10 "+public }, "dns", Warning, "single point of entry"},
		"shared advertise":    {func(f *fixture) { f.Peers, f.cfg.Advertise, f.names[domain] = 2, domain, "192.0.2.20 "+public }, "dns", Warning, "several addresses"},
		"port in use":         {func(f *fixture) { f.Net = occupied{f.Net} }, "ports", Failed, "ports.media_udp: another program uses 7882/udp"},
		"port changed":        {func(f *fixture) { f.run(true); f.cfg.Ports.MediaTCP++ }, "ports", Failed, "does not listen on 7882/tcp"},
		"seed down":           {func(f *fixture) { f.cfg.Seeds = []string{"192.0.2.20:7946"} }, "ports", Warning, "cannot connect to 192.0.2.20:7946"},
		"no HTTPS":            {func(f *fixture) { f.cfg.HTTPS.Domain = "" }, "certificate", Warning, "HTTPS is not configured"},
		"no key file":         {func(f *fixture) { delete(f.files, "key") }, "certificate", Failed, "key input"},
		"wrong name":          {func(f *fixture) { f.issue("other.example.org", 60*day) }, "certificate", Failed, "is for other.example.org"},
		"expired":             {func(f *fixture) { f.issue(domain, -day); f.run(true) }, "certificate", Failed, "expired on"},
		"not renewed":         {func(f *fixture) { f.issue(domain, 10*day) }, "certificate", Warning, "expires on"},
		"untrusted":           {func(f *fixture) { f.Roots = x509.NewCertPool() }, "certificate", Warning, "does not trust"},
		"not yet obtained":    {func(f *fixture) { f.run(false) }, "certificate", Failed, "does not complete a TLS handshake"},
		"no NTP":              {func(f *fixture) { f.Synchronised = func() (bool, error) { return false, nil } }, "clock", Warning, "not synchronised"},
		"small buffers":       {func(f *fixture) { f.files["/proc/sys/net/core/rmem_max"] = "212992\n" }, "buffers", Warning, "rmem_max is 212992"},
		"model servers":       {spoil: func(f *fixture) { f.serveModels(0, "right", "right") }},
		"wrong speech key":    {func(f *fixture) { f.serveModels(0, "wrong", "right") }, "speech", Warning, "check the key"},
		"slow speech server":  {func(f *fixture) { f.serveModels(8*time.Second, "right", "right") }, "speech", Warning, "will be late"},
		"wrong chat key":      {func(f *fixture) { f.serveModels(0, "right", "wrong") }, "minutes", Warning, "check the key"},
		"no effects":          {func(f *fixture) { f.Effects, f.cfg.Meetings.Enabled = false, true }, "effects", Warning, "blur"},
		"no ffmpeg":           {func(f *fixture) { f.FFmpeg = func(context.Context) error { return errors.New("no libx264") } }, "ffmpeg", Warning, "no libx264"},
		"no AV1 decoder": {
			func(f *fixture) { f.FFmpeg = func(context.Context) error { return compose.ErrNoAV1 } },
			"ffmpeg", Warning, "more bandwidth",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				tc.spoil(f)
				bad := slices.DeleteFunc(Examine(t.Context(), f.cfg, f.Machine), func(f Finding) bool { return f.Status == OK })
				if tc.check == "" && len(bad) == 0 {
					return
				}
				if len(bad) != 1 || bad[0].Check != tc.check || bad[0].Status != tc.status || !strings.Contains(bad[0].Text, tc.text) || bad[0].Fix == "" {
					t.Errorf("got %+v, want one %s finding of %q with %q and a fix", bad, tc.status, tc.check, tc.text)
				}
			})
		})
	}
}
