package room

import (
	"context"
	"log/slog"

	"maille/node/room/exchange"
	"maille/node/room/liveness"
	"maille/node/room/roster"
	"maille/proto/livekit"
)

// Sessions keeps the sessions of a room's clients alive across sockets and nodes, and makes sure that each has one owner:
//
//   - record.go restores a session's record, and fences a stale owner.
//   - changes.go replicates what the server API changes in a record.
//   - resume.go continues a session on a new socket, and takeover.go on a new node.
//   - migrate.go asks clients to resume elsewhere.
//   - revoke.go keeps removed participants from returning.
//
// Its exported methods are safe to call from any goroutine. The others run on the room's loop.
type Sessions struct {
	room     *Room // runs the loop, and adds and removes participants
	env      Env
	log      *slog.Logger
	roster   *roster.Roster
	exchange *exchange.Exchange

	departed      departures
	isolatedTicks int // consecutive ticks at which Env.Isolated was true
}

func newSessions(r *Room) *Sessions {
	return &Sessions{room: r, env: r.env, log: r.log, roster: r.roster, exchange: r.exchange, departed: make(departures)}
}

// follow handles a roster change.
func (ss *Sessions) follow(c roster.Change) {
	ss.evict(c)
	if c.New == nil && c.Old.Node != ss.env.Self() {
		ss.departed.add(c.Identity(), departure{node: c.Old.Node, at: ss.env.Now()})
	}
}

// Seat returns the reachable node that currently hosts the session that a client wants to resume. An empty sid matches
// any session. moving is true if this node has asked the participant to migrate, or if its media cannot reach this node.
func (ss *Sessions) Seat(identity, sid string) (node string, moving bool) {
	_ = ss.room.call(func() {
		if p := ss.room.local[identity]; p != nil {
			node, moving = ss.env.Self(), p.session.State >= liveness.Moving || p.attempt.Stalled
			return
		}
		m := ss.roster.Get(identity)
		if m != nil && m.Node != ss.env.Self() && (sid == "" || sid == m.Info.Sid) && ss.env.Linked(m.Node) {
			node = m.Node
		}
		// Recall can return the record of a healthy node that placement does not list yet.
		t := ss.roster.Tombstone(sid)
		if m == nil && t != nil && t.Reason == livekit.DisconnectReason_UNKNOWN_REASON && !ss.roster.Knows(t.Node) &&
			ss.env.Responsive(t.Node) {
			node = t.Node
		}
	})
	return node, moving
}

// AwaitPeers waits until every reachable node has reported its participants, or for at most peerSyncTimeout.
func (ss *Sessions) AwaitPeers(ctx context.Context) {
	ss.room.capacity.awaitPeers(ctx, ss.env.Now().Add(peerSyncTimeout))
}

// Knows reports whether this node has a record of the given session, even if the session has ended.
func (ss *Sessions) Knows(identity, sid string) (known bool) {
	_ = ss.room.call(func() {
		m := ss.roster.Get(identity)
		known = m != nil && m.Info.Sid == sid || ss.roster.Tombstone(sid) != nil
	})
	return known
}

// evict removes a local participant whose identity or session now belongs to another node.
func (ss *Sessions) evict(c roster.Change) {
	if c.New == nil || c.New.Node == ss.env.Self() {
		return
	}
	if f := ss.room.forwarded[c.New.Info.Identity]; f != nil && f.member().LosesTo(c.New) {
		ss.room.endForwarded(f, livekit.DisconnectReason_DUPLICATE_IDENTITY)
	}
	p := ss.room.local[c.New.Info.Identity]
	switch {
	case p == nil, c.New.LosesTo(p.member()): // the report predates this node's takeover
	case c.New.Info.Sid == p.info.Sid:
		p.yield()
	default:
		ss.room.remove(p, livekit.DisconnectReason_DUPLICATE_IDENTITY, livekit.LeaveRequest_DISCONNECT)
	}
}

func (ss *Sessions) expire() {
	for _, p := range ss.room.local {
		if p.conn != nil {
			p.publisher.ExpireRequests()
		}
		p.finishTakeover()
		unanswered := uint32(0)
		if !p.single() {
			unanswered = p.sub.Waiting()
		}
		if end := p.session.Check(ss.env.Now(), unanswered); end != nil {
			ss.room.remove(p, end.Reason, end.Action)
		}
	}
}

// EndSessionsFrom disconnects the participants who have reconnected from a deleted room into this one, which they can do
// through a node that has not learned of the deletion.
func (ss *Sessions) EndSessionsFrom(deletedSid string) {
	ss.room.post(func() {
		for _, p := range ss.room.local {
			if s := p.claims.Session; s != nil && s.Room == deletedSid {
				ss.room.remove(p, livekit.DisconnectReason_ROOM_DELETED, livekit.LeaveRequest_DISCONNECT)
			}
		}
	})
}
