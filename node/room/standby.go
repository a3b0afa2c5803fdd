package room

import (
	"context"
	"log/slog"
	"time"

	meshpb "maille/proto/mesh"
)

const (
	// standbyIdleTimeout is how long a standby without records stays open. Its first snapshot arrives within seconds.
	standbyIdleTimeout = 30 * time.Second
	// copyTimeout limits the wait for other nodes to confirm a change. It allows for replacing a standby that has just
	// failed, and is shorter than the 2 s for which a node waits for a forwarded API call.
	copyTimeout = 1500 * time.Millisecond
)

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

// AwaitCopy waits until the room's responsive nodes hold everything that this node has reported. It returns false if no
// node does within copyTimeout, unless the cluster has no node that could.
func (r *Room) AwaitCopy(ctx context.Context) (copied bool) {
	var version uint64
	if r.call(func() { version = r.exchange.Confirm() }) != nil {
		return false
	}
	r.await(ctx, copyTimeout, func() bool {
		some, all := r.exchange.Held(version)
		copied = some || r.roster.Empty() || r.exchange.Alone() && !r.env.Isolated()
		return copied && all || r.settledAlone()
	})
	return copied
}

// noteIsolation counts ticks rather than time, because a process that was suspended has not yet seen its sockets close.
func (r *Room) noteIsolation() {
	if r.isolatedTicks++; r.roster.Empty() || !r.env.Isolated() {
		r.isolatedTicks = 0
	}
}

// settledAlone reports whether this node has been isolated for long enough to know which clients it still serves.
func (r *Room) settledAlone() bool {
	return r.isolatedTicks > int(copyTimeout/tickInterval) && r.env.Isolated()
}
