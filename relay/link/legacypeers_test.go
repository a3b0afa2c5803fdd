package link

import (
	"testing"
	"testing/synctest"

	"github.com/quic-go/quic-go"
	"google.golang.org/protobuf/proto"

	"maille/relay/wire"

	linkpb "maille/proto/link"
)

// A legacy node dials several media connections. One is accepted. The others are refused before the welcome is sent,
// which makes the node back off before it retries.
func TestLegacyPeerDialsMediaConnections(t *testing.T) {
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

// A legacy node that accepted the session sends video only once it has a media connection. This node opens that
// connection and reopens it when it closes.
func TestLegacyPeerGetsMediaConnection(t *testing.T) {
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

// On older nodes, the sender field of a track request is a list of nodes. Those nodes send and expect exactly these
// bytes, and refuse a request whose list is empty.
func TestTrackRequestIsBackwardCompatible(t *testing.T) {
	b, err := proto.Marshal(TrackRef{Room: "r", ID: "TR_v"}.message("paris"))
	if want := "\n\x01r\x12\x04TR_v\x1a\x05paris"; err != nil || string(b) != want {
		t.Errorf("%q, %v; want %q", b, err, want)
	}
}

// plainQUIC configures a connection that does not use package quicio.
var plainQUIC = func() *quic.Config {
	c := quicConfig(nil)
	c.Tracer = nil
	return c
}()
