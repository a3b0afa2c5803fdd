package agent

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"maille/node/auth"
	"maille/node/signal"
)

// withServer starts a node and calls do with a function that dials the node's /agent endpoint, using a token with the
// given grants.
func withServer(t *testing.T, do func(t *testing.T, m *member, dial func(*auth.Grants) (*websocket.Conn, *http.Response))) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t, "paris")
		m := w.node("paris")
		conns := make(listener)
		server := &http.Server{Handler: m.deps.HTTP}
		go func() { _ = server.Serve(conns) }()
		defer func() {
			w.shutdown()
			_ = server.Close()
		}()
		do(t, m, func(g *auth.Grants) (*websocket.Conn, *http.Response) {
			token, err := auth.Mint("key", secret, &auth.Claims{Video: g}, time.Hour)
			if err != nil {
				t.Fatal(err)
			}
			tr := &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
				client, node := net.Pipe()
				conns <- node
				return client, nil
			}}
			ws, res, _ := websocket.Dial(t.Context(), "ws://paris/agent?access_token="+token, &websocket.DialOptions{HTTPClient: &http.Client{Transport: tr}})
			if ws != nil {
				t.Cleanup(func() { _ = ws.CloseNow() })
			}
			return ws, res
		})
	})
}

// listener is an in-memory net.Listener, as required by synctest.
type listener chan net.Conn

func (l listener) Accept() (net.Conn, error) {
	c, ok := <-l
	if !ok {
		return nil, net.ErrClosed
	}
	return c, nil
}

func (l listener) Close() error { close(l); return nil }
func (l listener) Addr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 7880}
}

var allowed = &auth.Grants{Agent: true}

func TestGrant(t *testing.T) {
	withServer(t, func(t *testing.T, _ *member, dial func(*auth.Grants) (*websocket.Conn, *http.Response)) {
		for _, g := range []*auth.Grants{nil, {RoomAdmin: true}} {
			if ws, res := dial(g); ws != nil || res.StatusCode != http.StatusUnauthorized {
				t.Errorf("with %v: %v", g, res)
			}
		}
		if ws, res := dial(allowed); ws == nil {
			t.Errorf("with the grant: %v", res)
		}
	})
}

func TestFrames(t *testing.T) {
	register := `{"register":{"agentName":"scribe","unknown":1}}`
	for name, tt := range map[string]struct {
		send  []string
		want  string // expected substring of the last response
		close websocket.StatusCode
		after time.Duration // time until the connection closes, rounded down
	}{
		"registers":            {send: []string{register}, want: `"workerId":"AW_`},
		"pings":                {send: []string{register, `{"ping":{"timestamp":"7"}}`}, want: `"lastTimestamp":"7"`},
		"pings before":         {send: []string{`{"ping":{"timestamp":"7"}}`}, want: `"lastTimestamp":"7"`},
		"never registers":      {close: -1, after: registerTimeout},
		"long name":            {send: []string{`{"register":{"agentName":"` + strings.Repeat("x", 257) + `"}}`}, close: websocket.StatusPolicyViolation},
		"no message":           {send: []string{register, "hello"}, close: websocket.StatusInvalidFramePayloadData},
		"too large":            {send: []string{register, strings.Repeat("x", signal.MaxMessage+1)}, close: websocket.StatusMessageTooBig},
		"says more after that": {send: []string{register, `{"updateJob":{"jobId":"AJ_none"}}`, `{"availability":{"jobId":"AJ_none"}}`, `{"ping":{"timestamp":"8"}}`}, want: `"lastTimestamp":"8"`},
	} {
		t.Run(name, func(t *testing.T) {
			withServer(t, func(t *testing.T, _ *member, dial func(*auth.Grants) (*websocket.Conn, *http.Response)) {
				ws, _ := dial(allowed)
				start := time.Now()
				go func() {
					for _, text := range tt.send {
						_ = ws.Write(t.Context(), websocket.MessageText, []byte(text))
					}
				}()
				for {
					kind, b, err := ws.Read(t.Context())
					if err != nil {
						if tt.want != "" || websocket.CloseStatus(err) != tt.close || time.Since(start).Truncate(time.Second) != tt.after {
							t.Errorf("after %v: %v", time.Since(start), err)
						}
						return
					}
					if tt.want != "" && kind == websocket.MessageText && strings.Contains(strings.ReplaceAll(string(b), " ", ""), tt.want) {
						return
					}
				}
			})
		})
	}
}

// A worker that does not answer pings is dropped. A worker that stays connected is notified when the node shuts down.
func TestWorkerDisconnection(t *testing.T) {
	withServer(t, func(t *testing.T, m *member, dial func(*auth.Grants) (*websocket.Conn, *http.Response)) {
		silent, _ := dial(allowed)
		stays, _ := dial(allowed)
		for _, ws := range []*websocket.Conn{silent, stays} {
			if err := ws.Write(t.Context(), websocket.MessageText, []byte(`{"register":{}}`)); err != nil {
				t.Fatal(err)
			}
			if _, _, err := ws.Read(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		closeErr := make(chan error)
		go func() {
			_, _, err := stays.Read(context.Background())
			closeErr <- err
		}()
		time.Sleep(30 * time.Second)
		if n := len(m.agents.localWorkers()); n != 1 {
			t.Errorf("%d workers, want the one that answers", n)
		}
		go m.agents.Close()
		if err := <-closeErr; websocket.CloseStatus(err) != websocket.StatusGoingAway {
			t.Errorf("when the node closes: %v", err)
		}
	})
}

func TestWorkerLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t, "paris")
		defer s.shutdown()
		synctest.Wait() // the first pass reads the workers
		m := s.node("paris")
		for i := range maxWorkers {
			m.agents.workers[fmt.Sprint(i)] = &worker{info: nil}
		}
		if m.agents.admit() {
			t.Error("one worker too many")
		}
		clear(m.agents.workers)
	})
}
