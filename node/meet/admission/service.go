// Package admission lets people into a meeting.
//
//  1. join.go asks package rights, and returns a token or a place in the waiting room (waiting.go).
//  2. gate.go asks again whenever a token is used, because tokens outlive decisions. phone.go does so for callers.
//  3. answers.go has the hosts' side of the waiting room.
//
// The waiting room is only in the nodes' memory, so flooding it writes nothing to Raft.
package admission

import (
	"context"
	"log/slog"
	"time"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/meet/webapi"
	"maille/node/store"
)

// Options holds what admission needs from the rest of the node.
type Options struct {
	Config *config.Config
	Log    *slog.Logger
	Store  *store.Store
	// Now returns this node's time.
	Now func() time.Time
	// Keys signs the tokens.
	Keys  *auth.Verifier
	Rooms webapi.Rooms
	// Joining is called with a room of a meeting in which this node is about to have a participant.
	Joining func(room string)
}

// Service is safe for concurrent use.
type Service struct {
	api      *webapi.Router
	opts     Options
	waiting  *waitingRooms
	presence presence
	ctx      context.Context
}

// New returns a Service whose background requests end with ctx.
func New(ctx context.Context, rt *webapi.Router, o Options) *Service {
	return &Service{api: rt, opts: o, waiting: openWaitingRooms(o.Store), ctx: ctx}
}

// Serve registers the routes.
func (s *Service) Serve() {
	s.api.Meeting("POST /join", s.join)
	s.api.Meeting("POST /leave", s.leave)
	s.api.Meeting("POST /test", s.testConnection)
	s.api.Meeting("GET /test", s.testDownload)
	s.api.Meeting("POST /admit", s.admit)
	s.api.Meeting("POST /readmit", s.admit)
	s.api.Meeting("POST /refuse", s.refuse)
}
