package link

import (
	"testing"
	"testing/synctest"

	"github.com/quic-go/quic-go"

	"maille/relay/wire"

	linkpb "maille/proto/link"
)

// A lane that is open already is refused before the welcome is sent, which makes the peer back off before it retries.
func TestLaneIsAcceptedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t)
		defer s.stop()
		s.r.connect()
		if _, _, err := s.r.dial(linkpb.Hello_KIND_LANE); err == nil {
			t.Error("a second media connection was accepted")
		}
		sa := s.m.Session("a")
		bundle := wire.NewBundle(make([]byte, 0, wire.MaxDatagram), wire.TypeMedia, wire.MaxDatagram)
		bundle.Add(&wire.Frame{Handle: 1, Payload: []byte("x")})
		if err := s.r.send(bundle.Seal(1)); err != nil {
			t.Fatal(err)
		}
		settle(100 * ms)
		if got := sa.Stats().Received.Datagrams; got != 1 {
			t.Errorf("%d datagrams received, want 1", got)
		}
		_ = s.r.media.CloseWithError(0, "")
		settle(100 * ms)
		if _, _, err := s.r.dial(linkpb.Hello_KIND_LANE); err != nil {
			t.Errorf("after the first one ended: %v", err)
		}
	})
}

func TestDialerReopensTheFirstLane(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, ca := newNetwork(t, 1), newTestCA(t)
		a := startNode(t, n, ca.issue(t, "a"), "a", "10.0.0.1")
		h := n.host("10.0.0.2")
		n.both(a.host, h, conditions{Delay: 10 * ms})
		tr := &quic.Transport{Conn: h}
		l, err := tr.Listen(ca.issue(t, "b").ServerTLS(ALPN), plainQUIC)
		if err != nil {
			t.Fatal(err)
		}
		a.Peer("b", "10.0.0.2:7883")
		accept := func() (*quic.Conn, *linkpb.Hello) {
			conn, err := l.Accept(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			stream, err := conn.AcceptStream(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			hello := new(linkpb.Hello)
			if err := readMessage(stream, maxHello, hello); err != nil {
				t.Fatal(err)
			}
			if err := writeMessage(stream, &linkpb.Welcome{Name: "b", Version: version, Session: hello.Session}); err != nil {
				t.Fatal(err)
			}
			return conn, hello
		}
		_, control := accept()
		for range 2 {
			conn, hello := accept()
			if hello.Kind != linkpb.Hello_KIND_LANE || hello.Session != control.Session {
				t.Errorf("got %v", hello)
			}
			if err := conn.SendDatagram([]byte{0xff}); err != nil {
				t.Error(err)
			}
			settle(50 * ms)
			_ = conn.CloseWithError(0, "")
		}
		if got := a.Session("b").Stats().Drops["malformed"]; got != 2 {
			t.Errorf("%d datagrams were read from the media connections, want 2", got)
		}
		_ = l.Close()
		_ = tr.Close()
		a.stop()
		n.Close()
	})
}

// plainQUIC configures a connection that does not use package quicio.
var plainQUIC = func() *quic.Config {
	c := quicConfig(nil)
	c.Tracer = nil
	return c
}()
