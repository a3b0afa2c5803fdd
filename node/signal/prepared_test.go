package signal

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
)

func (b *testServer) prepare() (*websocket.Conn, error) {
	client := &http.Client{Transport: &http.Transport{DialContext: b.pipes.dial, DisableKeepAlives: true}}
	ws, _, err := websocket.Dial(b.Context(), "ws://node/rtc/prepare", &websocket.DialOptions{HTTPClient: client})
	if err == nil {
		b.Cleanup(func() { _ = ws.CloseNow() })
	}
	return ws, err
}

func (b *testServer) mustPrepare() *websocket.Conn {
	b.Helper()
	ws, err := b.prepare()
	if err != nil {
		b.Fatal(err)
	}
	return ws
}

// countJoins returns a Host whose sessions echo.
func countJoins(joins *atomic.Int32) Host {
	return hostFunc(func(context.Context, *Join) (Session, error) {
		joins.Add(1)
		return sessionFunc(echo), nil
	})
}

func TestPreparedSocketJoinsWithItsFirstMessage(t *testing.T) {
	var joins atomic.Int32
	bubble(t, Config{Host: countJoins(&joins)}, func(b *testServer) {
		ws := b.mustPrepare()
		if synctest.Sleep(time.Second); joins.Load() != 0 || b.h.Sessions() != 0 {
			b.Error("a socket without a token has a session")
		}
		_ = ws.Write(b.Context(), websocket.MessageText, []byte("access_token="+token(b, alice())))
		if kind, text, err := ws.Read(b.Context()); kind != websocket.MessageText || len(text) != 0 || err != nil {
			b.Fatalf("the acknowledgement is %v %q, %v", kind, text, err)
		}
		large := strings.Repeat("v", 2*maxPreparedQuery)
		if b.send(ws, offer(large)); b.read(ws).GetRefreshToken() != large || b.h.Sessions() != 1 {
			b.Error("the socket does not carry the session")
		}
		_ = ws.CloseNow()
	})
}

func TestPreparedSocketGivesNoRight(t *testing.T) {
	for name, c := range map[string]struct {
		kind   websocket.MessageType
		query  string
		code   int
		reason string
	}{
		"no token":      {websocket.MessageText, "", CloseSessionEnded, "refused"},
		"a wrong token": {websocket.MessageText, "access_token=" + token(t, alice()) + "x", CloseSessionEnded, "refused"},
		"a request":     {websocket.MessageBinary, "", CloseSessionEnded, "no join"},
		"a long query":  {websocket.MessageText, strings.Repeat("a", maxPreparedQuery+1), CloseTooBig, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var joins atomic.Int32
			bubble(t, Config{Host: countJoins(&joins)}, func(b *testServer) {
				ws := b.mustPrepare()
				go func() { _ = ws.Write(b.Context(), c.kind, []byte(c.query)) }()
				if b.closed(ws, c.code, c.reason); joins.Load() != 0 {
					b.Error("it has joined")
				}
			})
		})
	}
}

func TestPreparedSocketsAreLimitedAndExpire(t *testing.T) {
	bubble(t, Config{Host: always(echo), MaxSessions: preparedShare}, func(b *testServer) {
		ws, start := b.mustPrepare(), time.Now()
		if _, err := b.prepare(); err == nil || !strings.Contains(err.Error(), "503") {
			b.Errorf("a socket beyond the limit: %v", err)
		}
		_ = b.join(alice()).CloseNow()
		if b.closed(ws, CloseSessionEnded, "no join"); time.Since(start) != preparedTimeout {
			b.Errorf("it has expired after %v", time.Since(start))
		}
		synctest.Wait()
		ws = b.mustPrepare()
		go b.h.Close()
		b.closed(ws, CloseGoingAway, "shutting down")
	})
}
