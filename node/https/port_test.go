package https

import (
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"maille/bench/sim"
	"maille/node/cluster/clustertest"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/https/certificate/certtest"
	"maille/node/limits/rejection"
	"maille/node/signal"
	"maille/node/store/storetest"
	adminpb "maille/proto/admin"
	"maille/relay/fault"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	domain     = "meet.example.org"
	turnDomain = "turn.example.org"
	nodeAddr   = "10.0.0.1:443"
	day        = 24 * time.Hour
)

var discard = slog.New(slog.DiscardHandler)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// deps returns the dependencies of the only node of a cluster.
func deps(t *testing.T, cfg config.Config) feature.Deps {
	d, _ := nodeDeps(t, storetest.Network(t), "node", cfg)
	return d
}

func nodeDeps(t *testing.T, network *clustertest.Network, name string, cfg config.Config) (d feature.Deps, closeStore func()) {
	n := network.Add(name)
	entries := storetest.Open(t, n, t.TempDir())
	closeStore = sync.OnceFunc(func() { _ = entries.Close() })
	t.Cleanup(closeStore)
	n.Start()
	return feature.Deps{
		Config: cfg, Log: discard, Refused: new(rejection.Counts), Faults: fault.NewMonitor(discard), Problems: func(func() []*adminpb.Problem) {},
		Cluster: n.Cluster, Raft: n, Store: entries, Metrics: func(...prometheus.Collector) {},
	}, closeStore
}

// fixture is a Service with a certificate file on a simulated network.
type fixture struct {
	*Service
	t      *testing.T
	net    *sim.Network
	client *sim.Host
}

func withFixture(t *testing.T, change func(*config.Config), f func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		network, file := sim.New(1), certtest.File(t, 6*time.Hour, domain)
		defer network.Close()
		d := deps(t, config.Config{DataDir: t.TempDir(), HTTPS: config.HTTPS{Domain: domain, Port: 443, Cert: file, Key: file}})
		d.Net = network.Host("node", "paris", "10.0.0.1")
		if change != nil {
			change(&d.Config)
		}
		s, err := New(d)
		check(t, err)
		defer s.Close()
		s.Start()
		f(&fixture{s, t, network, network.Host("client", "paris", "10.0.1.1")})
	})
}

func (f *fixture) dial(from *sim.Host) net.Conn {
	c, err := from.DialContext(f.t.Context(), "tcp", nodeAddr)
	check(f.t, err)
	return c
}

func (f *fixture) dialTLS(name string, alpn ...string) *tls.Conn {
	return tls.Client(f.dial(f.client), &tls.Config{InsecureSkipVerify: true, ServerName: name, NextProtos: alpn})
}

// pass sends a message and checks that it arrives whole on ln.
func (f *fixture) pass(c net.Conn, message string, ln net.Listener) net.Conn {
	f.t.Helper()
	_, err := io.WriteString(c, message)
	check(f.t, err)
	accepted, err := ln.Accept()
	check(f.t, err)
	f.receive(accepted, message)
	return accepted
}

func (f *fixture) receive(c net.Conn, want string) {
	f.t.Helper()
	got := make([]byte, len(want))
	if _, err := io.ReadFull(c, got); err != nil || string(got) != want {
		f.t.Fatalf("received %.20q, %v; want %.20q", got, err, want)
	}
}

func TestRoutesByFirstByte(t *testing.T) {
	withFixture(t, nil, func(f *fixture) {
		for _, alpn := range [][]string{nil, {"h2", "http/1.1"}, {"stun.turn"}, {"webrtc"}} {
			web, relay := f.dialTLS(domain, alpn...), f.dialTLS("", alpn...)
			accepted := f.pass(web, "GET / HTTP/1.1\r\n", f.HTTP())
			f.pass(relay, "\x00\x03\x00\x00", f.TURN())
			if got := web.ConnectionState().NegotiatedProtocol; (got == "http/1.1") != slices.Contains(alpn, "http/1.1") {
				t.Errorf("offered %q, negotiated %q", alpn, got)
			}
			time.Sleep(2 * handshakeTimeout)
			_, _ = io.WriteString(web, "later")
			f.receive(accepted, "later")
		}
		plain := f.dial(f.client)
		_, _ = io.WriteString(plain, "GET / HTTP/1.1\r\n\r\n")
		f.receive(plain, "HTTP/1.0 400")
		if f.dialTLS(domain, "acme-tls/1").Handshake() == nil {
			t.Error("answered a challenge without an order")
		}
	})
}

func TestSilentClientsTimeOut(t *testing.T) {
	withFixture(t, nil, func(f *fixture) {
		start, secure := time.Now(), f.dialTLS(domain)
		check(t, secure.Handshake())
		for _, c := range []net.Conn{f.dial(f.client), secure} {
			_, _ = io.ReadAll(c)
			if d := time.Since(start).Truncate(time.Second); d != handshakeTimeout {
				t.Errorf("closed after %v", d)
			}
		}
	})
}

func TestOnlyHTTPIsPaced(t *testing.T) {
	withFixture(t, nil, func(f *fixture) {
		body := strings.Repeat("x", signal.ConnectionBurst+2*signal.ConnectionRate)
		for first, ln := range map[string]net.Listener{"P": f.HTTP(), "\x00": f.TURN()} {
			c := f.dialTLS(domain)
			accepted, start := f.pass(c, first, ln), time.Now()
			go func() { _, _ = io.WriteString(c, body) }()
			f.receive(accepted, body)
			if d := time.Since(start); (d > 1900*time.Millisecond) != (first == "P") {
				t.Errorf("%q: took %v", first, d)
			}
		}
	})
}

func TestOnlyAEADCiphersAreAccepted(t *testing.T) {
	withFixture(t, nil, func(f *fixture) {
		for suite, want := range map[uint16]bool{
			tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: true, tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: false,
		} {
			c := tls.Client(f.dial(f.client), &tls.Config{
				InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{suite},
			})
			if err := c.Handshake(); (err == nil) != want {
				t.Errorf("%s: %v", tls.CipherSuiteName(suite), err)
			}
		}
	})
}

// Idle connections displace each other, but neither authenticated connections from their address nor other clients.
func TestIdleConnectionsLockNobodyOut(t *testing.T) {
	withFixture(t, nil, func(f *fixture) {
		neighbour := f.dialTLS(domain)
		session := f.pass(neighbour, "GET", f.HTTP())
		ConnState(session, http.StateHijacked)
		slow := tls.Client(f.dial(f.net.Host("other", "paris", "10.0.2.1")), &tls.Config{InsecureSkipVerify: true})
		for range maxAnonymous + 9 {
			f.dial(f.client)
		}
		time.Sleep(time.Second)
		if n := f.deps.Refused.Of(rejection.Connection); n != 10 {
			t.Errorf("%d connections were evicted, want 10", n)
		}
		f.pass(slow, "GET", f.HTTP())
		f.pass(f.dialTLS(domain), "\x00", f.TURN())
		_, _ = io.WriteString(neighbour, "still here")
		f.receive(session, "still here")
	})
}

func TestHandshakesAreLimited(t *testing.T) {
	withFixture(t, nil, func(f *fixture) {
		slots, start := f.Handshakes(), time.Now()
		for range cap(slots) {
			slots <- struct{}{}
		}
		time.AfterFunc(time.Second, func() { <-slots })
		check(t, f.dialTLS(domain).Handshake())
		if d := time.Since(start); d < time.Second {
			t.Errorf("finished after %v without a free slot", d)
		}
	})
}

func TestCertificateByName(t *testing.T) {
	withFixture(t, func(c *config.Config) {
		file := certtest.File(t, day, turnDomain)
		c.TURN = config.TURN{TLS: 443, Domain: turnDomain, Cert: file, Key: file}
	}, func(f *fixture) {
		for name, want := range map[string]string{domain: domain, "TURN.example.org": turnDomain, "": domain, "other.example.org": domain} {
			c := f.dialTLS(name)
			check(t, c.Handshake())
			if got := c.ConnectionState().PeerCertificates[0].DNSNames[0]; got != want {
				t.Errorf("%q gets the certificate of %s", name, got)
			}
		}
	})
}

func TestOrderedNames(t *testing.T) {
	for want, all := range map[string][]config.TURN{
		"[meet.example.org]":                  {{}, {TLS: 5349}, {TLS: 443, Domain: "Meet.example.org"}, {UDP: 3478, Domain: turnDomain}, {TLS: 5349, Domain: turnDomain, ExternalTLS: true}},
		"[meet.example.org turn.example.org]": {{TLS: 443, Domain: turnDomain}, {TLS: 5349, Domain: turnDomain}},
	} {
		for _, turn := range all {
			d := deps(t, config.Config{DataDir: t.TempDir(), HTTPS: config.HTTPS{Domain: domain, Port: 443}, TURN: turn})
			s := &Service{deps: d, tables: openTables(d), ca: newACMEClient(d)}
			check(t, s.addProviders())
			var names []string
			for _, p := range s.all {
				names = append(names, p.(*renewal).name)
			}
			if got := fmt.Sprint(names); got != want {
				t.Errorf("%+v: orders %s, want %s", turn, got, want)
			}
		}
	}
}

func (s *Service) wantProblem(t *testing.T, text string) {
	t.Helper()
	got := s.problems()
	if len(got) != min(len(text), 1) || text != "" && !strings.Contains(got[0].Text+"; "+got[0].Next, text) {
		t.Errorf("problems %v, want %q", got, text)
	}
}

func TestProblemsWithFiles(t *testing.T) {
	withFixture(t, nil, func(f *fixture) {
		f.wantProblem(t, "")
		time.Sleep(5*time.Hour + time.Minute)
		f.wantProblem(t, "expires on 2000-01-01 06:00 UTC")
		time.Sleep(time.Hour)
		f.wantProblem(t, "expired on 2000-01-01 06:00 UTC")
	})
	withFixture(t, func(c *config.Config) { c.HTTPS.Domain = turnDomain }, func(f *fixture) {
		f.wantProblem(t, `does not match that name: it is valid for ["meet.example.org"]`)
	})
}
