package turn

import (
	"crypto/tls"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/turn/v5"

	"maille/node/https/certificate"
	"maille/node/https/certificate/certtest"
)

func selfSigned(t *testing.T) func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	path := certtest.File(t, time.Hour, "turn.example.org")
	return must(certificate.Load(path, path, slog.New(slog.DiscardHandler)))(t).Get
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

// terminated stands for the HTTPS port.
type terminated struct {
	net.Listener
	authenticated *atomic.Int32
}

type terminatedConn struct {
	net.Conn
	authenticated *atomic.Int32
}

func (l terminated) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return terminatedConn{c, l.authenticated}, err
}

func (c terminatedConn) NetConn() net.Conn { return c.Conn }
func (c terminatedConn) Authenticated()    { c.authenticated.Add(1) }

// Clients whose TLS ends at a load balancer or at the HTTPS port speak plain TURN, and count as TLS clients.
func TestTLSTerminatedElsewhere(t *testing.T) {
	withFixture(t, func(w *fixture) {
		cfg, authenticated := w.server.cfg, new(atomic.Int32)
		cfg.UDP, cfg.TCP, cfg.Certificate = nil, nil, nil
		cfg.TLS = must(w.node.Listen("tcp", nodeIP+":5349"))(w.t)
		cfg.Shared = terminated{must(w.node.Listen("tcp", nodeIP+":8443"))(w.t), authenticated}
		s := must(New(cfg))(w.t)
		defer s.Close()
		for _, port := range []string{":5349", ":8443"} {
			conn := must(w.client().DialContext(w.t.Context(), "tcp", nodeIP+port))(w.t)
			defer conn.Close()
			if code := (&rawClient{t: w.t, conn: turn.NewSTUNConn(conn), username: "ann"}).allocate(); code != 0 {
				t.Errorf("%s: error %d", port, code)
			}
		}
		if n := s.Stats().Allocations[TLS]; n != 2 || authenticated.Load() != 1 {
			t.Errorf("%d allocations, %d reported to the HTTPS port", n, authenticated.Load())
		}
	})
}
