package clientaddr

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"maille/bench/sim"
	"maille/node/limits/rejection"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	proxyIP, otherIP = "10.0.0.2", "10.0.0.3"
	listed, unlisted = "10.0.0.1:443", "10.0.0.1:80"

	v1          = "PROXY TCP4 203.0.113.9 10.0.0.1 50000 443\r\n"
	v2Signature = "\r\n\r\n\x00\r\nQUIT\n"
	v2Addresses = "\xcb\x00\x71\x09\x0a\x00\x00\x01\xc3\x50\x01\xbb" // the same as in v1
	v2          = v2Signature + "\x21\x11\x00\x0c" + v2Addresses
)

type fixture struct {
	net.Listener
	t       *testing.T
	hosts   map[string]*sim.Host
	refused rejection.Counts
	log     bytes.Buffer
}

func withListener(t *testing.T, addr string, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		network := sim.New(1)
		defer network.Close()
		f := &fixture{t: t, hosts: map[string]*sim.Host{proxyIP: network.Host("proxy", "paris", proxyIP), otherIP: network.Host("other", "paris", otherIP)}}
		n := &ProxyProtocolNet{
			Net: network.Host("node", "paris", "10.0.0.1"), Ports: []int{443}, Trusted: netip.MustParsePrefix(proxyIP + "/32").Contains,
			Refused: &f.refused, Log: slog.New(slog.NewTextHandler(&f.log, nil)),
		}
		var err error
		if f.Listener, err = n.Listen("tcp", addr); err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		test(t, f)
	})
}

// send opens a connection and writes data to it.
func (f *fixture) send(from, data string) net.Conn {
	c, err := f.hosts[from].DialContext(f.t.Context(), "tcp", f.Addr().String())
	if err == nil && data != "" {
		_, err = io.WriteString(c, data)
	}
	if err != nil {
		f.t.Fatal(err)
	}
	synctest.Wait()
	return c
}

// closedAfter waits until the listener closes c, and returns the whole seconds that this took.
func closedAfter(c net.Conn) time.Duration {
	start := time.Now()
	_, _ = io.Copy(io.Discard, c)
	return time.Since(start).Round(time.Second)
}

func TestRemoteAddress(t *testing.T) {
	for name, c := range map[string]struct{ from, to, header, want string }{
		"version 1":          {proxyIP, listed, v1, "203.0.113.9:50000"},
		"version 1, IPv6":    {proxyIP, listed, "PROXY TCP6 2001:db8::9 2001:db8::1 50000 443\r\n", "[2001:db8::9]:50000"},
		"version 1, unknown": {proxyIP, listed, "PROXY UNKNOWN\r\n", proxyIP},
		"version 2":          {proxyIP, listed, v2, "203.0.113.9:50000"},
		"version 2, padded":  {proxyIP, listed, v2Signature + "\x21\x11\x04\x0f" + v2Addresses + "\x04\x04\x00" + strings.Repeat("x", 1024), "203.0.113.9:50000"},
		"version 2, local":   {proxyIP, listed, v2Signature + "\x20\x11\x00\x0c" + v2Addresses, proxyIP},
		"version 2, UDP":     {proxyIP, listed, v2Signature + "\x21\x12\x00\x0c" + v2Addresses, proxyIP},
		"direct client":      {otherIP, listed, "", otherIP},
		"port is not listed": {proxyIP, unlisted, "", proxyIP},
	} {
		t.Run(name, func(t *testing.T) {
			withListener(t, c.to, func(t *testing.T, f *fixture) {
				// A header that the client sends is ordinary data, and the limits on the header do not apply to data.
				data := "PROXY TCP4 198.51.100.66 10.0.0.1 1 443\r\n" + strings.Repeat("x", 2*headerSizeLimit)
				client := f.send(c.from, c.header+data)
				server, err := f.Accept()
				if err != nil {
					t.Fatal(err)
				}
				time.AfterFunc(2*headerTimeout, func() { _ = client.Close() })
				if got, err := io.ReadAll(server); err != nil || string(got) != data {
					t.Errorf("read %.60q (%d bytes), %v", got, len(got), err)
				}
				if got := server.RemoteAddr().String(); !strings.HasPrefix(got, c.want) {
					t.Errorf("remote address %s, want %s", got, c.want)
				}
			})
		})
	}
}

func TestProxyMustSendValidHeader(t *testing.T) {
	withListener(t, listed, func(t *testing.T, f *fixture) {
		for _, c := range []struct {
			data    string
			after   time.Duration
			refused uint64
		}{
			{"", headerTimeout, 0},
			{"GET / HTTP/1.1\r\n", 0, 1},
			{"PROXY TCP4 " + strings.Repeat("1", 200), 0, 1},
			{v2Signature + "\x21\x11\xff\xff", 0, 1},
			{v2[:20], headerTimeout, 1},
		} {
			before := f.refused.Of(rejection.Connection)
			after := closedAfter(f.send(proxyIP, c.data))
			if refused := f.refused.Of(rejection.Connection) - before; after != c.after || refused != c.refused {
				t.Errorf("%q: closed after %v and counted %d times, want %v and %d", c.data, after, refused, c.after, c.refused)
			}
		}
		if n := strings.Count(f.log.String(), "proxy_protocol"); n != 1 {
			t.Errorf("%d warnings, want 1", n)
		}
	})
}

func TestSilentConnectionsBlockNobody(t *testing.T) {
	withListener(t, listed, func(t *testing.T, f *fixture) {
		start := time.Now()
		var silent []net.Conn
		for range pendingLimit {
			silent = append(silent, f.send(proxyIP, ""))
		}
		f.send(proxyIP, v2)
		if _, err := f.Accept(); err != nil {
			t.Fatal(err)
		}
		closedAfter(silent[0])
		if n := f.refused.Of(rejection.Connection); n != 1 {
			t.Errorf("%d evictions, want 1", n)
		}
		unaccepted := []net.Conn{silent[1], f.send(proxyIP, v2), f.send(otherIP, "")}
		_ = f.Close()
		for _, c := range unaccepted {
			closedAfter(c)
		}
		if _, err := f.Accept(); !errors.Is(err, net.ErrClosed) || time.Since(start) >= headerTimeout {
			t.Errorf("Accept returns %v after %v, want net.ErrClosed before any timeout", err, time.Since(start))
		}
	})
}

func FuzzReadHeader(f *testing.F) {
	f.Add([]byte(v1 + "data"))
	f.Add([]byte(v2 + "data"))
	f.Fuzz(func(t *testing.T, b []byte) {
		r := bytes.NewReader(b)
		_, rest, _ := readHeader(r)
		if read := b[:len(b)-r.Len()]; len(read) > headerSizeLimit || !bytes.HasSuffix(read, rest) {
			t.Errorf("read %d bytes and returned %q", len(read), rest)
		}
	})
}
