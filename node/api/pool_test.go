package api

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

// server runs a Handler behind an http.Server on unbuffered connections, in a synctest bubble.
type server struct {
	t     *testing.T
	conns chan net.Conn
	done  chan struct{}
	stop  func()
}

func (s *server) Addr() net.Addr { return new(net.TCPAddr) }
func (s *server) Close() error   { s.stop(); return nil }

func (s *server) Accept() (net.Conn, error) {
	select {
	case c := <-s.conns:
		return c, nil
	case <-s.done:
		return nil, net.ErrClosed
	}
}

// The methods of the test server. SendData takes the duration in its topic, and GetParticipant returns largeSize bytes.
const (
	quick = "RoomService/ListParticipants"
	slow  = "RoomService/SendData"
	large = "RoomService/GetParticipant"
	rpc   = "RoomService/PerformRpc"

	largeSize = 1 << 20
)

func inServer(t *testing.T, test func(*server)) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{t: t, conns: make(chan net.Conn), done: make(chan struct{})}
		s.stop = sync.OnceFunc(func() { close(s.done) })
		v := auth.Verifier{Keys: map[string]string{"meet-1": secret, "meet-2": secret, "chat": secret}}
		h := New(Config{
			Verify: v.Verify, Log: slog.New(slog.DiscardHandler), Node: config.Config{Scopes: config.Scopes{{Name: "meet", Keys: []string{"meet-*"}, Rooms: []string{"*"}}}},
			Services: []map[string]Method{{
				quick: NewMethod(RoomAdmin, func(context.Context, *livekit.ListParticipantsRequest) (*livekit.Room, error) {
					return new(livekit.Room), nil
				}),
				slow: NewMethod(RoomAdmin, func(ctx context.Context, q *livekit.SendDataRequest) (*livekit.Room, error) {
					d, _ := time.ParseDuration(q.GetTopic())
					select {
					case <-ctx.Done():
					case <-time.After(d):
					}
					return new(livekit.Room), ctx.Err()
				}),
				large: NewMethod(RoomAdmin, func(context.Context, *livekit.RoomParticipantIdentity) (*livekit.Room, error) {
					return &livekit.Room{Metadata: strings.Repeat("a", largeSize)}, nil
				}),
				rpc: NewMethod(RoomAdmin, func(ctx context.Context, _ *livekit.PerformRpcRequest) (*livekit.Room, error) {
					<-ctx.Done()
					return nil, ctx.Err()
				}),
			}},
		})
		hs := &http.Server{Handler: h}
		go hs.Serve(s)                //nolint:errcheck // it ends with ErrServerClosed
		defer time.Sleep(time.Minute) // net/http lingers before it closes a connection with an unread body
		defer hs.Close()
		test(s)
		time.Sleep(time.Minute)
		for _, p := range []*pool{h.requests, h.buffers, h.calls, h.longCalls} {
			if !p.Idle() {
				t.Errorf("%s are still held", p.unit)
			}
		}
	})
}

// caller is a token for one room.
type caller struct{ token, room string }

func (s *server) caller(key string, g auth.Grants) caller {
	token, err := auth.Mint(key, secret, &auth.Claims{Identity: "ann", Video: &g}, time.Hour)
	if err != nil {
		s.t.Fatal(err)
	}
	return caller{token, g.Room}
}

func (s *server) host(key, room string) caller {
	return s.caller(key, auth.Grants{RoomJoin: true, RoomAdmin: true, Room: room})
}

func (s *server) backend(key, room string) caller {
	return s.caller(key, auth.Grants{RoomAdmin: true, Room: room})
}

// send sends a request whose last missing bytes never arrive.
func (s *server) send(c caller, method, topic string, missing int) net.Conn {
	ours, theirs := net.Pipe()
	s.conns <- theirs
	body := fmt.Sprintf(`{"room":%q,"topic":%q}`, c.room, topic)
	go fmt.Fprintf(ours, "POST %slivekit.%s HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s",
		Prefix, method, c.token, len(body)+missing, body)
	return ours
}

// code returns the Twirp error code of the response, or "" on success.
func (s *server) code(c net.Conn) string {
	s.t.Helper()
	defer c.Close()
	r, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		s.t.Fatal(err)
	}
	defer r.Body.Close()
	var e struct{ Code string }
	if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
		s.t.Fatal(err)
	}
	return e.Code
}

// servedImmediately checks that the callers are not affected by the requests that were sent so far.
func (s *server) servedImmediately(callers map[string]caller) {
	s.t.Helper()
	synctest.Wait()
	for name, c := range callers {
		for _, topic := range []string{"", strings.Repeat("a", 2*smallBodySize)} {
			start := time.Now()
			if code := s.code(s.send(c, quick, topic, 0)); code != "" || time.Since(start) > 0 {
				s.t.Errorf("%s, %d bytes: %q after %v", name, len(topic), code, time.Since(start))
			}
		}
	}
}

func TestUnfinishedRequests(t *testing.T) {
	inServer(t, func(s *server) {
		guest, host := s.caller("meet-1", auth.Grants{RoomJoin: true, Room: "a"}), s.host("meet-1", "a")
		var guests, hosts []net.Conn
		for range 2 * callLimit {
			guests = append(guests, s.send(guest, quick, "", 1))
		}
		s.servedImmediately(map[string]caller{"the guest's host": host})
		for range callLimit {
			hosts = append(hosts, s.send(host, quick, "", 1))
			s.send(host, quick, strings.Repeat("a", 2*smallBodySize), MaxBody/2)
		}
		s.servedImmediately(map[string]caller{"the room's backend": s.backend("meet-1", "a"), "another host": s.host("meet-1", "b")})
		if code := s.code(s.send(host, quick, "", 0)); code != "resource_exhausted" {
			s.t.Errorf("beyond the room's share of open requests: %q", code)
		}
		start := time.Now()
		if g, h := s.code(guests[0]), s.code(hosts[0]); g != "unauthenticated" || h != "deadline_exceeded" || time.Since(start) > smallBodyTimeout {
			s.t.Errorf("the guest got %q and the host %q, after %v", g, h, time.Since(start))
		}
	})
}

func TestUnreadResponses(t *testing.T) {
	inServer(t, func(s *server) {
		host := s.host("meet-1", "a")
		first := s.send(host, large, "", 0)
		synctest.Wait()
		for range callLimit {
			s.send(host, large, "", 0)
		}
		s.servedImmediately(map[string]caller{"the room's backend": s.backend("meet-1", "a"), "another host": s.host("meet-1", "b")})
		time.Sleep(transferTimeout(2 * largeSize))
		if b, _ := io.ReadAll(first); len(b) > 0 {
			s.t.Errorf("the response was still waiting: %d bytes", len(b))
		}
	})
}

func TestFloods(t *testing.T) {
	flood := func(s *server, method string, rooms int, who func(key, room string) caller) (last net.Conn) {
		for room := range rooms {
			c := who(fmt.Sprint("meet-", 1+room%2), fmt.Sprint(room))
			for range 640 / max(rooms, 4) {
				last = s.send(c, method, "1h", 0)
			}
		}
		return last
	}
	t.Run("one host", func(t *testing.T) {
		inServer(t, func(s *server) {
			flood(s, slow, 1, s.host)
			s.servedImmediately(map[string]caller{"the room's backend": s.backend("meet-1", "0"), "another host": s.host("meet-1", "b")})
			start := time.Now()
			if code := s.code(s.send(s.host("meet-1", "0"), quick, "", 0)); code != "resource_exhausted" || time.Since(start) != queueTimeout {
				s.t.Errorf("the host: %q after %v", code, time.Since(start))
			}
		})
	})
	t.Run("all hosts of a scope", func(t *testing.T) {
		inServer(t, func(s *server) {
			flood(s, slow, 40, s.host)
			s.servedImmediately(map[string]caller{"their backend": s.backend("meet-1", "0"), "another application's host": s.host("chat", "b")})
		})
	})
	t.Run("all keys of a scope", func(t *testing.T) {
		inServer(t, func(s *server) {
			flood(s, slow, 40, s.backend)
			s.servedImmediately(map[string]caller{"another application": s.backend("chat", "b")})
		})
	})
	t.Run("long calls", func(t *testing.T) {
		inServer(t, func(s *server) {
			flood(s, rpc, 40, s.backend)
			s.servedImmediately(map[string]caller{"the same backend": s.backend("meet-1", "0")})
		})
	})
}

func TestBurstsAreQueued(t *testing.T) {
	inServer(t, func(s *server) {
		backend := s.backend("chat", "a")
		var burst []net.Conn
		for range 500 {
			burst = append(burst, s.send(backend, slow, "100ms", 0))
		}
		time.Sleep(2 * time.Second)
		for i, c := range burst {
			if code := s.code(c); code != "" {
				s.t.Fatalf("call %d: %s", i, code)
			}
		}
	})
}

func TestReadTimeoutEndsWithTheBody(t *testing.T) {
	inServer(t, func(s *server) {
		if code := s.code(s.send(s.backend("chat", "a"), slow, (smallBodyTimeout + time.Second).String(), 0)); code != "" {
			s.t.Error(code)
		}
	})
}

func TestEveryShareFitsTheLargestRequest(t *testing.T) {
	for _, g := range []*auth.Grants{{RoomJoin: true}, {Room: "a"}} {
		for _, s := range sharesOf(&auth.Claims{Video: g}, nil) {
			if limit := newPool(bufferLimit, "").Limit(s); limit < MaxBody {
				t.Errorf("%s: %d bytes", s.Name, limit)
			}
		}
	}
}
