package enroll

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"maille/bench/sim"
	"maille/mesh/identity"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const issuerAddr = "10.0.0.1:7885"

// fixture holds an issuer and a machine that wants to join.
type fixture struct {
	t      *testing.T
	ca     *identity.CA
	issuer *Issuer
	net    *sim.Network
	fresh  *sim.Host
	served chan error
}

// bubble runs f in virtual time. The issuer does not start until f calls serve.
func bubble(t *testing.T, f func(t *testing.T, w *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		ca, err := identity.NewCA("prod", 0)
		if err != nil {
			t.Fatal(err)
		}
		w := &fixture{t: t, ca: ca, issuer: NewIssuer(ca, slog.New(slog.DiscardHandler)), net: sim.New(1)}
		defer w.net.Close()
		w.fresh = w.net.Host("fresh", "b", "10.0.0.2")
		f(t, w)
	})
}

func (w *fixture) allow(name, region string, ttl time.Duration) Token {
	w.t.Helper()
	token, err := w.issuer.Allow(issuerAddr, name, region, []byte("cluster: prod\n"), ttl)
	if err != nil {
		w.t.Fatal(err)
	}
	again, err := ParseToken(token.String())
	if err != nil || again != token {
		w.t.Fatalf("%v, %v", again, err)
	}
	return again
}

func (w *fixture) serve(ctx context.Context) {
	w.t.Helper()
	l, err := w.net.Host("issuer", "a", "10.0.0.1").Listen("tcp", issuerAddr)
	if err != nil {
		w.t.Fatal(err)
	}
	w.served = make(chan error, 1)
	go func() { w.served <- w.issuer.Serve(ctx, l) }()
}

func (w *fixture) ask(t Token) (*Answer, error) {
	return Ask(context.Background(), w.fresh.DialContext, t)
}

func TestTokenGivesOneNodeItsCertificate(t *testing.T) {
	bubble(t, func(t *testing.T, w *fixture) {
		lyon, nice := w.allow("lyon-2", "lyon", time.Hour), w.allow("nice-1", "nice", time.Hour)
		joined := make(chan string, 2)
		w.issuer.Joined = func(name, addr string) { joined <- name + " " + addr }
		w.serve(t.Context())
		a, err := w.ask(lyon)
		if err != nil {
			t.Fatal(err)
		}
		self := a.Identity.Self()
		if self != (identity.Peer{Name: "lyon-2", Cluster: "prod", Role: identity.Node, Region: "lyon"}) {
			t.Errorf("certificate of %+v", self)
		}
		if string(a.Settings) != "cluster: prod\n" || a.Address != "10.0.0.2" {
			t.Errorf("got %q for %s", a.Settings, a.Address)
		}
		if got := <-joined; got != "lyon-2 10.0.0.2" {
			t.Errorf("%s joined", got)
		}
		dir := t.TempDir()
		if err := a.Identity.SaveDir(dir); err != nil {
			t.Fatal(err)
		}
		if _, err := identity.LoadDir(dir); err != nil {
			t.Error(err)
		}
		if _, err := w.ask(lyon); err == nil || !strings.Contains(err.Error(), "maille node token") {
			t.Errorf("the same token again: %v", err)
		}
		if _, err := w.ask(nice); err != nil {
			t.Error(err)
		}
		if err := <-w.served; err != nil {
			t.Errorf("after the last token: %v", err)
		}
	})
}

func TestTokenExpires(t *testing.T) {
	bubble(t, func(t *testing.T, w *fixture) {
		short := w.allow("lyon-2", "lyon", time.Minute)
		w.allow("nice-1", "nice", time.Hour)
		w.serve(t.Context())
		time.Sleep(time.Minute)
		if _, err := w.ask(short); err == nil || !strings.Contains(err.Error(), "has expired") {
			t.Errorf("after a minute: %v", err)
		}
		expired := new(ExpiredError)
		if err := <-w.served; !errors.As(err, &expired) || !slices.Equal(expired.Names, []string{"lyon-2", "nice-1"}) {
			t.Errorf("after an hour: %v", err)
		}
	})
}

// The new node does not send its secret to an issuer with a different CA, even one with the same cluster name.
func TestSecretIsSentOnlyToIssuer(t *testing.T) {
	bubble(t, func(t *testing.T, w *fixture) {
		token := w.allow("lyon-2", "lyon", time.Hour)
		ctx, stop := context.WithCancel(t.Context())
		other, err := identity.NewCA("prod", 0)
		if err != nil {
			t.Fatal(err)
		}
		w.issuer.CA = other
		w.serve(ctx)
		if _, err := w.ask(token); !errors.Is(err, identity.ErrNotIssuer) {
			t.Errorf("another CA: %v", err)
		}
		stop()
		if err := <-w.served; !errors.Is(err, context.Canceled) {
			t.Errorf("stopped: %v", err)
		}
		// A cluster node is not accepted as the issuer either, even though its certificate is from the right CA.
		node, err := w.ca.Issue("paris-1", "paris", nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		conf := node.ServerTLS(alpn)
		l, err := w.net.Host("paris-1", "a", "10.0.0.3").Listen("tcp", "10.0.0.3:7885")
		if err != nil {
			t.Fatal(err)
		}
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			c, err := l.Accept()
			if err == nil {
				_ = tls.Server(c, conf).Handshake()
				_ = c.Close()
			}
		}()
		token.Issuer = "10.0.0.3:7885"
		if _, err := w.ask(token); !errors.Is(err, identity.ErrNotIssuer) {
			t.Errorf("a node as issuer: %v", err)
		}
		<-ended
		_ = l.Close()
	})
}

func TestAttemptsAreLimited(t *testing.T) {
	bubble(t, func(t *testing.T, w *fixture) {
		token, other := w.allow("lyon-2", "lyon", time.Hour), w.allow("nice-1", "nice", time.Hour)
		w.serve(t.Context())
		wrong := token
		wrong.Secret[0]++
		for i := range failureBurst + 1 {
			_, err := w.ask(wrong)
			if want := errUnknown; i < failureBurst && (err == nil || !strings.Contains(err.Error(), want.Error())) {
				t.Fatalf("attempt %d: %v", i, err)
			}
			if want := errTooMany; i == failureBurst && (err == nil || !strings.Contains(err.Error(), want.Error())) {
				t.Fatalf("attempt %d: %v", i, err)
			}
		}
		if _, err := Ask(t.Context(), w.net.Host("nice-1", "b", "10.0.0.9").DialContext, other); err != nil {
			t.Errorf("another machine has to wait, too: %v", err)
		}
		time.Sleep(10 * time.Second)
		if _, err := w.ask(token); err != nil {
			t.Errorf("the right one after ten seconds: %v", err)
		}
		if err := <-w.served; err != nil {
			t.Error(err)
		}
	})
}

// An oversized request is never read in full, and the issuer keeps working.
func TestIssuerLimitsRequestSize(t *testing.T) {
	bubble(t, func(t *testing.T, w *fixture) {
		token := w.allow("lyon-2", "lyon", time.Hour)
		w.serve(t.Context())
		raw, err := w.fresh.DialContext(t.Context(), "tcp", issuerAddr)
		if err != nil {
			t.Fatal(err)
		}
		c := tls.Client(raw, identity.ToIssuerTLS(alpn, token.Fingerprint))
		b, err := json.Marshal(request{Secret: token.Secret[:], CSR: make([]byte, maxRequestSize)})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Write(b); err != nil {
			t.Fatal(err)
		}
		if n, err := c.Read(make([]byte, 1)); err == nil || n > 0 {
			t.Error("it was answered")
		}
		_ = c.Close()
		if _, err := w.ask(token); err != nil {
			t.Error(err)
		}
		if err := <-w.served; err != nil {
			t.Error(err)
		}
	})
}

func TestParseToken(t *testing.T) {
	good := Token{Issuer: "192.0.2.5:7885"}.String()
	if _, err := ParseToken(" " + good + "\n"); err != nil {
		t.Error(err)
	}
	for _, s := range []string{
		"", "x", good[1:], good[:len(good)-9], good + "!", strings.Repeat("A", 1<<20),
		Token{Issuer: "192.0.2.5"}.String(), Token{Issuer: ":7885"}.String(), Token{Issuer: "a:0"}.String(), Token{Issuer: "a:70000"}.String(),
	} {
		if _, err := ParseToken(s); err == nil {
			t.Errorf("%.20q was accepted", s)
		}
	}
}

func FuzzParseToken(f *testing.F) {
	f.Add(Token{Issuer: "[2001:db8::1]:7885"}.String())
	f.Fuzz(func(t *testing.T, s string) {
		token, err := ParseToken(s)
		if err != nil {
			return
		}
		if _, _, err := net.SplitHostPort(token.Issuer); err != nil {
			t.Errorf("%q: %v", s, err)
		}
		if again, err := ParseToken(token.String()); err != nil || again != token {
			t.Errorf("%q: %v, %v", s, again, err)
		}
	})
}
