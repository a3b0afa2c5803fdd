package agent

import (
	"context"
	"errors"
	"net/http"

	"maille/node/auth"
	"maille/node/signal"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// ServeHTTP serves /agent. It verifies the token and then serves the worker until it disconnects.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	token, err := auth.FromRequest(r)
	var claims *auth.Claims
	if err == nil {
		claims, err = s.deps.Verify(token)
	}
	if err == nil {
		err = requireWorkerGrant(claims)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusUnauthorized)
		return
	}
	if !s.admit() {
		http.Error(w, "this node has too many agent workers, or is shutting down; connect to another one", http.StatusServiceUnavailable)
		return
	}
	defer s.running.Done()
	ws, err := signal.Accept(w, r, s.deps.Faults, fault.AgentJob)
	if err != nil {
		return
	}
	var c Conn = socket{ws}
	if s.Share != nil {
		var stop func()
		c, stop = s.Share(r, claims, c)
		defer stop()
	}
	err = s.serve(c, claims.Key)
	s.deps.Log.Debug("agent worker connection closed", "err", err)
	if why, ok := errors.AsType[refusal](err); ok {
		ws.Close(closeRefused, why.Error())
	}
	ws.Finish(signal.CloseSessionEnded, "")
}

// WebSocket close codes (RFC 6455 section 7.4.1).
const (
	closeRefused = 1008 // policy violation
	closeFailed  = 1011 // internal error
)

// socket implements Conn over a WebSocket.
type socket struct{ *signal.Socket }

func (s socket) Read(ctx context.Context) (*livekit.WorkerMessage, error) {
	m := new(livekit.WorkerMessage)
	return m, s.Receive(ctx, m)
}

func (s socket) Write(m *livekit.ServerMessage) { _ = s.Send(m) }

// admit adds a request to s.running. It returns false if the Service is closed or has reached its worker limit.
func (s *Service) admit() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.workers) >= maxWorkers {
		return false
	}
	s.running.Add(1)
	return true
}
