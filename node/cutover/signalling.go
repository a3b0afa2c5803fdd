package cutover

import (
	"bufio"
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"maille/node/auth"
	"maille/node/clientaddr"
	"maille/node/signal"
	"maille/relay/fault"
)

// Handler passes the signalling and WHIP requests for LiveKit's rooms to LiveKit, and all other requests to next.
func (s *Service) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(loopHeader) != "" {
			http.Error(w, "cutover.url leads back to the nodes", http.StatusLoopDetected)
			return
		}
		path := r.URL.Path
		joins, validates := path == "/rtc" || path == "/rtc/v1", path == "/rtc/validate" || path == "/rtc/v1/validate"
		room := ""
		if (joins || validates || path == "/whip/v1" || strings.HasPrefix(path, "/whip/v1/")) && r.Method != http.MethodOptions {
			room = s.roomOfToken(r)
		}
		if room == "" {
			next.ServeHTTP(w, r)
			return
		}
		found, err := s.sideOf(r.Context(), room, access(joins || path == "/whip/v1"), noSide)
		if err != nil {
			unavailable(w, r, status.Convert(err).Message())
			return
		}
		answered := func(bool) {}
		if joins {
			answered = s.observeJoin(r, found)
			defer answered(false)
		}
		if found == livekitSide {
			s.proxy(w, r, answered)
		} else {
			next.ServeHTTP(w, r.WithContext(signal.ObserveAnswer(r.Context(), answered)))
		}
	})
}

// roomOfToken returns the room that a request's token may join. It returns "" for any other request, which the node's own
// handler then refuses. LiveKit signs a refreshed token with the API key of the original one.
func (s *Service) roomOfToken(r *http.Request) string {
	token, err := auth.FromRequest(r)
	if err != nil {
		return ""
	}
	claims, err := s.deps.Verify(token)
	if err != nil || claims.RequireJoin() != nil || !s.deps.Config.Current().Scopes.Allows(claims.Key, claims.Video.Room) {
		return ""
	}
	return claims.Video.Room
}

// observeJoin returns a function whose first call counts the outcome of a join or resume.
func (s *Service) observeJoin(r *http.Request, on side) func(admitted bool) {
	var once sync.Once
	start, resumes := time.Now(), signal.Resumes(r)
	return func(admitted bool) {
		once.Do(func() { s.metrics.countJoin(on, resumes, admitted, time.Since(start)) })
	}
}

func unavailable(w http.ResponseWriter, r *http.Request, text string) {
	signal.SetOrigin(w.Header(), r)
	w.Header().Set("Retry-After", "1")
	http.Error(w, text, http.StatusServiceUnavailable)
}

// proxy returns when the response or the WebSocket has ended. net/http clears the server's timeouts when it hands over the
// connection.
func (s *Service) proxy(w http.ResponseWriter, r *http.Request, answered func(admitted bool)) {
	select {
	case s.proxied <- struct{}{}:
		defer func() { <-s.proxied }()
	default:
		unavailable(w, r, "the node is full or shutting down; retry")
		return
	}
	// In the server's own context, ReverseProxy reports a broken response with a panic.
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	defer context.AfterFunc(r.Context(), cancel)()
	timeout := s.deps.Faults.Unit(fault.Session, nil).AfterFunc(forwardTimeout, cancel)
	defer timeout.Stop()
	proxy := httputil.ReverseProxy{
		Transport: s.livekit.client.Transport,
		ErrorLog:  slog.NewLogLogger(s.deps.Log.Handler(), slog.LevelDebug),
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL.RawQuery = p.In.URL.RawQuery
			p.SetURL(s.livekit.url)
			p.Out.Header.Set(loopHeader, "1")
			s.setClientAddress(p.Out.Header, p.In)
		},
		ModifyResponse: func(res *http.Response) error {
			// LiveKit upgrades the connection once the room has answered.
			if res.StatusCode == http.StatusSwitchingProtocols {
				timeout.Stop()
				answered(true)
			}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			s.deps.Log.Debug("cutover: request to LiveKit failed", "err", err)
			unavailable(w, r, status.Convert(&unansweredError{err}).Message())
		},
	}
	proxy.ServeHTTP(closingWriter{w, ctx}, r.WithContext(ctx))
}

// setClientAddress replaces the headers from which LiveKit takes the client's address, because a client can forge them.
func (s *Service) setClientAddress(h http.Header, r *http.Request) {
	h.Del("CF-Connecting-IP")
	h.Del("X-Real-IP")
	h.Set("X-Forwarded-For", clientaddr.Of(r).Client(s.deps.Config.TrustsProxy))
}

// closingWriter closes a hijacked connection when ctx is done. ReverseProxy would wait for a client that does not read.
type closingWriter struct {
	http.ResponseWriter
	ctx context.Context
}

func (w closingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w closingWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffers, err := http.NewResponseController(w.ResponseWriter).Hijack()
	if err == nil {
		context.AfterFunc(w.ctx, func() { _ = conn.Close() })
	}
	return conn, buffers, err
}
