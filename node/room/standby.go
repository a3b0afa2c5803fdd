package room

import (
	"log/slog"
	"time"

	meshpb "maille/proto/mesh"
)

// standbyIdleTimeout is how long a standby without records stays open. Its first snapshot arrives within seconds.
const standbyIdleTimeout = 30 * time.Second

// NewStandby returns a room that only keeps a copy of the other nodes' records, until Activate is called.
func NewStandby(env Env, record *meshpb.Room, log *slog.Logger) *Room {
	return start(env, record, true, log)
}

// Standby reports whether the room is a standby.
func (r *Room) Standby() bool { return r.exchange.Standby() }

// Activate turns a standby into an ordinary room. It does not wait for the room.
func (r *Room) Activate() {
	if r.exchange.SetStandby(false) {
		r.opened.Store(new(r.env.Now()))
		r.notify(func(e *pendingEvents) { e.activated = true })
	}
}

func (r *Room) activated() {
	r.log.Info("room opened", "sid", r.Sid())
	if !r.emptySince.IsZero() {
		r.emptySince = r.env.Now()
	}
	r.exchange.Activated()
}

func (r *Room) closeIdleStandby() {
	if r.Standby() && r.roster.Empty() && r.env.Now().Sub(*r.opened.Load()) > standbyIdleTimeout {
		r.env.Idle(r)
	}
}
