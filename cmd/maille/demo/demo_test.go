package demo

import (
	"errors"
	"io"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"maille/proto/livekit"

	"maille/relay"
	"maille/relay/udp"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// The guest waits for a visitor who loses the connection, and leaves when the visitor leaves deliberately.
func TestPresence(t *testing.T) {
	start := time.Unix(1000, 0)
	at := func(s int) time.Time { return start.Add(time.Duration(s) * time.Second) }
	join := func(participants ...*livekit.ParticipantInfo) *livekit.SignalResponse {
		return &livekit.SignalResponse{Message: &livekit.SignalResponse_Join{Join: &livekit.JoinResponse{OtherParticipants: participants}}}
	}
	update := func(participants ...*livekit.ParticipantInfo) *livekit.SignalResponse {
		return &livekit.SignalResponse{Message: &livekit.SignalResponse_Update{Update: &livekit.ParticipantUpdate{Participants: participants}}}
	}
	ann := func(sid string) *livekit.ParticipantInfo {
		return &livekit.ParticipantInfo{Identity: "ann", Sid: sid, State: livekit.ParticipantInfo_ACTIVE}
	}
	gone := func(sid string, why livekit.DisconnectReason) *livekit.ParticipantInfo {
		return &livekit.ParticipantInfo{Identity: "ann", Sid: sid, State: livekit.ParticipantInfo_DISCONNECTED, DisconnectReason: why}
	}
	for _, c := range []struct {
		name     string
		messages []*livekit.SignalResponse // one per second
		after    int                       // seconds
		over     bool
	}{
		{"she is there", []*livekit.SignalResponse{join(ann("1"))}, 999, false},
		{"she never comes", []*livekit.SignalResponse{join()}, 999, true},
		{"she leaves", []*livekit.SignalResponse{join(ann("1")), update(gone("1", livekit.DisconnectReason_CLIENT_INITIATED))}, 1, true},
		{"she is cut off", []*livekit.SignalResponse{join(ann("1")), update(gone("1", 0))}, 20, false},
		{"she stays cut off", []*livekit.SignalResponse{join(ann("1")), update(gone("1", 0))}, 99, true},
		{"she comes back", []*livekit.SignalResponse{join(ann("1")), update(gone("1", 0)), update(ann("2"))}, 999, false},
		{"her old session ends late", []*livekit.SignalResponse{join(ann("1")), update(ann("2")), update(gone("1", livekit.DisconnectReason_CLIENT_INITIATED))}, 999, false},
		{"the guest joins again without her", []*livekit.SignalResponse{join(ann("1")), join()}, 99, true},
		{"another leaves", []*livekit.SignalResponse{join(ann("1")), update(&livekit.ParticipantInfo{Identity: "bob", State: livekit.ParticipantInfo_DISCONNECTED, DisconnectReason: 1})}, 999, false},
	} {
		p := presence{visitor: "ann", gone: start}
		for i, m := range c.messages {
			p.observe(m, at(i))
		}
		if got := p.shouldLeave(at(c.after)); got != c.over {
			t.Errorf("%s: the visit is over: %v", c.name, got)
		}
	}
}

func TestRequests(t *testing.T) {
	stopped := ""
	d := New(Options{
		Nodes: []Node{{"paris", "ws://127.0.0.1:1"}},
		Token: func(string) (string, error) { return "", errors.New("no token") },
		Stop: func(region string) (func(), error) {
			if region != "paris" {
				return nil, errors.New("no such region")
			}
			return func() { stopped = region }, nil
		},
	})
	defer d.Close()
	for _, c := range []struct {
		path, body string
		code       int
	}{
		{"/dev/stop", `{"region":"lyon"}`, 409},
		{"/dev/stop", `{"region":"paris"}`, 204},
		{"/dev/stop", `{`, 400},
		{"/dev/stop", `{"region":"` + strings.Repeat("x", maxBody) + `"}`, 400},
		{"/dev/guest", `{"room":"r","visitor":"ann","region":"lyon"}`, 409},
		{"/dev/guest", `{"room":"r","visitor":"ann","region":"paris"}`, 409},
		{"/dev/other", `{}`, 404},
	} {
		w := httptest.NewRecorder()
		d.ServeHTTP(w, httptest.NewRequest("POST", c.path, strings.NewReader(c.body)))
		if w.Code != c.code {
			t.Errorf("%s %.40s: %d %s", c.path, c.body, w.Code, w.Body)
		}
	}
	if stopped != "paris" {
		t.Errorf("stopped %q", stopped)
	}
}

// After Cut, peers see their connections close and no new sockets can be opened.
func TestCut(t *testing.T) {
	n := NewNetwork(0)
	l, err := n.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	out, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	in, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	n.Cut()
	if _, err := out.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the other side reads: %v", err)
	}
	_ = in.Close()
	if _, err := l.Accept(); err == nil {
		t.Error("it still accepts")
	}
	if _, err := n.ListenPacket("udp", "127.0.0.1:0"); !errors.Is(err, net.ErrClosed) {
		t.Errorf("it still opens sockets: %v", err)
	}
}

// A media port that survived Cut would let the node close its clients' data channels, which a crashed process cannot do.
func TestCutClosesMediaPort(t *testing.T) {
	free, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	addr := free.LocalAddr().(*net.UDPAddr)
	_ = free.Close()
	n := NewNetwork(addr.Port)
	c, err := n.ListenPacket("udp", addr.String())
	if err != nil {
		t.Fatal(err)
	}
	port := udp.NewPort(c, 2, relay.Now)
	defer port.Close()
	n.Cut()
	again, err := net.ListenUDP("udp", addr)
	if err != nil {
		t.Fatalf("a socket is still open: %v", err)
	}
	_ = again.Close()
}

// The tune is never silent, because Opus transmits nothing during silence.
func TestTune(t *testing.T) {
	v, err := encodeTune()
	if err != nil {
		t.Fatal(err)
	}
	for i, p := range v.packets {
		if len(p) == 0 || v.levels[i] > 70 {
			t.Fatalf("frame %d has %d bytes, level -%d dBov", i, len(p), v.levels[i])
		}
	}
}
