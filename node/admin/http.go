package admin

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"maille/node/admin/console"
	"maille/node/signal"
)

// Server returns the server for the admin port: health checks, metrics, the console, and gRPC over unencrypted HTTP/2.
func (s *Service) Server() *http.Server {
	mux := http.NewServeMux()
	mux.HandleFunc("/livez", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("/readyz", s.Readyz)
	mux.Handle("/metrics", s.cfg.Telemetry.Handler())
	mux.Handle("GET /snapshot", console.Guard(s.snapshot))
	mux.Handle("GET /debug/pprof/profile", console.Guard(s.profile))
	mux.Handle("/", console.Handler(s, s.cfg.MeetingPage))
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	return &http.Server{
		ReadHeaderTimeout: signal.HeaderTimeout, Protocols: protocols,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
				s.local.ServeHTTP(w, r)
				return
			}
			mux.ServeHTTP(w, r)
		}),
	}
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
	case diskError != "":
		return "this node cannot write its data"
	}
	return ""
}

// snapshot serves this node's copy of the replicated state, for `maille cluster snapshot save`.
func (s *Service) snapshot(w http.ResponseWriter, _ *http.Request) {
	b := s.mesh.State().Encode()
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.Itoa(len(b)))
	_, _ = w.Write(b) // the client detects a truncated body
}
