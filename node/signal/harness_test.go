package signal

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/proto/livekit"
	"maille/relay/fault"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	key    = "APIkey"
	secret = "0123456789abcdef0123456789abcdef"
)

func token(t testing.TB, c *auth.Claims) string {
	t.Helper()
	s, err := auth.Mint(key, secret, c, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func alice() *auth.Claims {
	return &auth.Claims{Identity: "alice", Name: "Alice", Video: &auth.Grants{RoomJoin: true, Room: "r"}}
}

type hostFunc func(context.Context, *Join) (Session, error)

func (f hostFunc) Join(ctx context.Context, j *Join) (Session, error) { return f(ctx, j) }

type sessionFunc func(context.Context, Conn) error

func (f sessionFunc) Run(ctx context.Context, c Conn) error { return f(ctx, c) }

// always returns a Host that uses f as every client's session.
func always(f sessionFunc) Host {
	return hostFunc(func(context.Context, *Join) (Session, error) { return f, nil })
}

// echo responds to each offer with a refresh_token that contains the offer's SDP, until the client leaves.
func echo(ctx context.Context, c Conn) error {
	for {
		req, err := c.Read(ctx)
		if err != nil {
			return err
		}
		if req.GetLeave() != nil {
			return nil
		}
		if err := c.Write(tokenResponse(req.GetOffer().GetSdp())); err != nil {
			return err
		}
	}
}

func tokenResponse(s string) *livekit.SignalResponse {
	return &livekit.SignalResponse{Message: &livekit.SignalResponse_RefreshToken{RefreshToken: s}}
}

func offer(sdp string) *livekit.SignalRequest {
	return &livekit.SignalRequest{Message: &livekit.SignalRequest_Offer{Offer: &livekit.SessionDescription{Sdp: sdp}}}
}

// pipes is a listener for in-memory connections, which synctest needs.
type pipes struct {
	conns chan net.Conn
	once  sync.Once
	done  chan struct{}
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.done:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error   { p.once.Do(func() { close(p.done) }); return nil }
func (p *pipes) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 7880} }

func (p *pipes) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	select {
	case p.conns <- server:
		return client, nil
	case <-p.done:
		return nil, net.ErrClosed
	}
}

// testServer is a Handler behind an http.Server in a synctest bubble.
type testServer struct {
	*testing.T
	h     *Handler
	pipes *pipes
}

// bubble runs f with a testServer inside a synctest bubble.
func bubble(t *testing.T, cfg Config, f func(b *testServer)) {
	synctest.Test(t, func(t *testing.T) {
		cfg.Verifier = &auth.Verifier{Keys: map[string]string{key: secret}}
		cfg.Faults = fault.NewMonitor(slog.New(slog.DiscardHandler))
		b := &testServer{T: t, h: New(cfg), pipes: &pipes{conns: make(chan net.Conn), done: make(chan struct{})}}
		mux := http.NewServeMux()
		mux.Handle("/", b.h)
		mux.Handle("/rtc/prepare", b.h.Prepared(b.h))
		server := &http.Server{Handler: mux}
		go func() { _ = server.Serve(b.pipes) }()
		defer server.Close()
		defer b.h.Close()
		f(b)
	})
}

// join opens a socket on /rtc with a token for c.
func (b *testServer) join(c *auth.Claims) *websocket.Conn {
	b.Helper()
	client := &http.Client{Transport: &http.Transport{DialContext: b.pipes.dial, DisableKeepAlives: true}}
	ws, _, err := websocket.Dial(b.Context(), "ws://node/rtc", &websocket.DialOptions{
		HTTPClient: client,
		HTTPHeader: http.Header{"Authorization": {"Bearer " + token(b, c)}},
	})
	if err != nil {
		b.Fatal(err)
	}
	ws.SetReadLimit(-1)
	b.Cleanup(func() { _ = ws.CloseNow() })
	return ws
}

func marshal(t testing.TB, m *livekit.SignalRequest) []byte {
	raw, err := proto.Marshal(m)
	if err != nil {
		t.Error(err)
	}
	return raw
}

func (b *testServer) send(ws *websocket.Conn, m *livekit.SignalRequest) {
	b.Helper()
	if err := ws.Write(b.Context(), websocket.MessageBinary, marshal(b, m)); err != nil {
		b.Fatal(err)
	}
}

// read returns the next response and fails if the frame is not binary.
func (b *testServer) read(ws *websocket.Conn) *livekit.SignalResponse {
	b.Helper()
	kind, raw, err := ws.Read(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	if kind != websocket.MessageBinary {
		b.Fatalf("text frame %s", raw)
	}
	m := new(livekit.SignalResponse)
	if err := proto.Unmarshal(raw, m); err != nil {
		b.Fatal(err)
	}
	return m
}

// closed reads until the socket is closed, then checks the close code and that the error contains reason.
func (b *testServer) closed(ws *websocket.Conn, code int, reason string) {
	b.Helper()
	for {
		_, _, err := ws.Read(b.Context())
		if err == nil {
			continue
		}
		if got := websocket.CloseStatus(err); int(got) != code || !strings.Contains(err.Error(), reason) {
			b.Errorf("socket ended with %v, want code %d and %q", err, code, reason)
		}
		return
	}
}
