package room

import (
	"maps"
	"slices"

	"maille/node/limits/rejection"
	"maille/node/quality/connevent"
	"maille/node/room/liveness"
	"maille/proto/livekit"
)

// A panic fails the smallest unit that it can be attributed to. Each participant, caller and recorder is a unit, and is
// removed after a panic in work that was done on its behalf. Any other panic closes the room on this node, and its
// clients reconnect.

// containment decides whether a panic ends one participant or the room.
type containment struct {
	room *Room

	applying int  // calls of apply that have not returned; see guard
	broken   bool // a participant's panic has left the shared state inconsistent
}

// noteFault wakes the loop after one of the room's units has panicked, on any goroutine.
func (c *containment) noteFault(error) {
	c.room.env.Refuse(rejection.Fault)
	c.room.notify(func(e *pendingEvents) { e.fault = true })
}

func (c *containment) crashed() bool { return c.broken || c.room.unit.Failed() }

// guard runs f on the loop on behalf of a client. If f panics, guard removes the client and returns fault.ErrPanic. A
// panic inside apply also closes the room, because only some of its components have seen the roster change.
func (c *containment) guard(p *Participant, f func()) error {
	err := p.unit.Do(f)
	switch {
	case err == nil:
	case c.applying > 0:
		c.broken = true
	case p.ended(): // f may have panicked halfway through the removal
		c.broken = c.broken || c.room.local[p.identity] == p
	default:
		c.room.remove(p, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	return err
}

// post queues f to run under guard on the loop, unless the participant has left by then.
func (p *Participant) post(f func()) {
	p.room.post(func() {
		if !p.ended() {
			p.token.unchecked = true
			_ = p.room.faults.guard(p, f)
		}
	})
}

// forEach calls f under guard for each local participant.
func (c *containment) forEach(f func(*Participant)) {
	for _, p := range c.room.local {
		if !c.broken {
			_ = c.guard(p, func() { f(p) })
		}
	}
}

// removeFailed removes the participants, callers and recorders that panicked where they could not be removed
// immediately.
func (c *containment) removeFailed() {
	r := c.room
	for _, p := range r.local {
		if p.unit.Failed() {
			r.remove(p, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
		}
	}
	for _, f := range r.forwarded {
		if caller := f.from.caller; caller != nil && caller.unit.Failed() {
			r.endForwarded(f, livekit.DisconnectReason_STATE_MISMATCH)
		}
	}
	for _, rec := range r.recorders.byIdentity {
		if rec.unit.Failed() {
			r.recorders.remove(rec)
			_ = rec.unit.Do(rec.Ended)
		}
	}
}

// shutDown disconnects all participants and releases the room's resources. The state that caused a panic can make any
// step panic again, so no step depends on the previous one.
func (r *Room) shutDown() {
	reason, action := r.closing.Reason, r.closing.Action
	orderly := true // false once a removal has panicked, so that a large room logs one stack and not hundreds
	r.ended = slices.Collect(maps.Values(r.local))
	for _, p := range r.ended {
		interrupted := p.ended() && r.local[p.identity] == p
		orderly = orderly && r.unit.Do(func() { r.remove(p, reason, action) }) == nil
		if interrupted || !orderly {
			p.abandon(reason, action)
		}
	}
	for _, f := range r.forwarded {
		_ = r.unit.Do(func() { r.endForwarded(f, reason) })
	}
	for _, rec := range r.recorders.byIdentity {
		_ = rec.unit.Do(rec.Ended)
	}
	clear(r.recorders.byIdentity)
	_ = r.unit.Do(func() { r.activity.Close(reason, r.info(), r.env.Now()) })
	_ = r.unit.Do(r.exchange.Close)
	_ = r.unit.Do(r.tracks.Close)
}

// abandon disconnects a client and releases its resources without updating the roster.
func (p *Participant) abandon(reason livekit.DisconnectReason, action livekit.LeaveRequest_Action) {
	p.session.State = liveness.Over
	disconnect := func() {
		if p.conn != nil {
			refuse(p.conn, reason, action)
			p.conn = nil
		}
	}
	report := func() { p.observation.publish(connevent.Ended, reason.String(), nil) }
	for _, step := range []func(){
		disconnect, report, p.forwards.end, p.subscriber.Close, p.publisher.Close, p.data.Close,
	} {
		_ = p.room.unit.Do(step)
	}
	p.release(reason)
}
