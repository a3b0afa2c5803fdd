package admin

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"

	"google.golang.org/grpc/status"

	"maille/node/admin/console"
	"maille/node/signal"
	"maille/relay/fault"
)

// Server returns the server for the admin port: health checks, metrics, the console, and gRPC over unencrypted HTTP/2.
func (s *Service) Server() *http.Server {
	mux := http.NewServeMux()
	// Health checks and metrics name no room and no participant, so they answer whatever Host a probe or a proxy sends.
	mux.HandleFunc("/livez", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("/readyz", s.Readyz)
	mux.Handle("/metrics", s.cfg.Telemetry.Handler())
	mux.Handle("/", s.operatorRoutes())
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	return &http.Server{
		ReadHeaderTimeout: signal.HeaderTimeout, Protocols: protocols,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if s.cfg.Faults.Unit(fault.APICall, nil, "path", r.URL.Path).Do(func() { mux.ServeHTTP(w, r) }) != nil {
				http.Error(w, fault.ErrPanic.Error(), http.StatusInternalServerError)
			}
		}),
		BaseContext: func(l net.Listener) context.Context {
			if err := s.credentials.issueToken(l.Addr()); err != nil {
				s.cfg.Log.Warn("cannot write the admin token", "err", err) // root and the node's user need none on Linux
			}
			return context.Background()
		},
		ConnContext: func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) },
	}
}

// operatorRoutes serves everything but health checks and metrics. It refuses the requests of other web sites, and identifies the caller.
func (s *Service) operatorRoutes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+TokenPath, s.credentials.serveTokenPath)
	mux.Handle("GET /snapshot", s.httpCall("Snapshot", s.snapshot))
	mux.Handle("GET "+SettingsPath, s.httpCall("Settings", s.settings))
	mux.HandleFunc("POST "+ReloadPath, s.reload)
	mux.Handle("GET /debug/pprof/profile", s.httpCall("Profile", s.profile))
	mux.Handle("GET /debug/pprof/heap", s.httpCall("Profile", heapProfile))
	mux.Handle("/", console.Handler(consoleCalls{s}, console.Options{
		MeetingPage: s.cfg.MeetingPage, History: !s.cfg.Config.History.Enabled.Off, Meetings: s.cfg.Config.Meetings.On(),
	}))
	return console.Guard(func(w http.ResponseWriter, r *http.Request) {
		r = r.WithContext(context.WithValue(r.Context(), callerKey{}, s.credentials.identify(r)))
		if r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
			s.local.ServeHTTP(w, r)
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// httpCall serves a route as the admin call with the given name.
func (s *Service) httpCall(method string, serve http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, err := s.call(r.Context(), method, nil, func() (any, error) {
			serve(w, r)
			return nil, nil
		})
		if err != nil {
			w.Header().Set("X-Go-Pprof", "1") // makes go tool pprof print the message
			http.Error(w, status.Convert(err).Message(), console.HTTPStatus(status.Code(err)))
		}
	})
}

// Readyz reports to load balancers whether this node accepts new clients. Readiness does not require a quorum, because
// a node can serve existing rooms without one.
//
// With ?unready=404 the failure status is 404 instead of 503. HAProxy can then distinguish a draining node from a
// failed one, and close connections only to the failed node.
func (s *Service) Readyz(w http.ResponseWriter, r *http.Request) {
	switch reason := s.unready(); {
	case reason == "":
		fmt.Fprintln(w, "ok")
	case r.URL.RawQuery == "unready=404":
		http.Error(w, reason, http.StatusNotFound)
	default:
		http.Error(w, reason, http.StatusServiceUnavailable)
	}
}

func (s *Service) unready() (reason string) {
	_, diskError := s.cfg.Telemetry.Disk()
	switch {
	case s.ctx.Err() != nil:
		return "shutting down"
	case s.cfg.Drain.Active():
		return "draining: this node accepts no new clients"
	case !s.mesh.Raft().Initialised():
		return "not yet part of a cluster"
	case s.cfg.Telemetry.Stuck():
		return "a room is blocked"
	case s.cfg.CutOff():
		return "this node cannot exchange media with most other nodes"
	case diskError != "":
		return "this node cannot write its data"
	}
	return ""
}
