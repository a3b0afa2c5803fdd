package room

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/room/changelog"
	"maille/node/room/media"
	"maille/node/room/roster"
	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// A session has one record (roompb.Member) and one owner. This file restores the record when a client resumes or
// reconnects, and makes a stale owner give the session up.

// recallTimeout limits how long a returning client waits for its record. It allows for a round trip to the farthest
// region. A record that arrives later is merged then.
const recallTimeout = 500 * time.Millisecond

// Recall fetches the record of a returning client if this node lacks it. If the participant was moved to another room
// and missed the token for it, Recall returns that token.
func (ss *Sessions) Recall(ctx context.Context, j *signal.Join) (moveToken string) {
	s := j.Claims.Session
	if s == nil && !j.Reconnect {
		ss.room.post(func() {
			if ss.exchange.Unheard() {
				ss.exchange.Recall() // see supersede
			}
		})
		return ""
	}
	asked := false
	ss.room.await(ctx, recallTimeout, func() bool {
		moveToken = ss.expulsion(j).GetMoveToken()
		last := latest(ss.recordsOf(j))
		if moveToken != "" || last != nil && (s == nil || last.Member.JoinedNs >= s.Fence) {
			return true
		}
		if !asked {
			asked = true
			ss.exchange.Recall()
		}
		return !ss.exchange.Recalling()
	})
	return moveToken
}

// records returns the known records of an identity, from all of its recent sessions.
func (ss *Sessions) records(identity string) []*roompb.Tombstone {
	list := ss.roster.Records(identity, ss.env.Self())
	if p := ss.room.local[identity]; p != nil {
		list = append(list, p.member().AsTombstone())
	}
	return list
}

// originOf returns the origin of the sessions that a client continues, or "" if it is a new participant.
func originOf(j *signal.Join) string {
	if s := j.Claims.Session; s != nil {
		return cmp.Or(s.Origin, s.Sid)
	}
	if !j.Reconnect {
		return ""
	}
	return j.ParticipantSid
}

// recordsOf returns the records of the sessions that a client continues.
func (ss *Sessions) recordsOf(j *signal.Join) []*roompb.Tombstone {
	origin, s := originOf(j), j.Claims.Session
	return slices.DeleteFunc(ss.records(j.Identity), func(t *roompb.Tombstone) bool {
		sid := t.Member.Info.Sid
		return changelog.Origin(t.Member) != origin && (s == nil || sid != s.Sid) && (!j.Reconnect || sid != j.ParticipantSid)
	})
}

func latest(records []*roompb.Tombstone) *roompb.Tombstone {
	if len(records) == 0 {
		return nil
	}
	return slices.MaxFunc(records, roster.Compare)
}

// expulsion returns the tombstone of a returning client that the server API has removed or moved, or nil.
func (ss *Sessions) expulsion(j *signal.Join) *roompb.Tombstone {
	origin := originOf(j)
	if origin == "" {
		return nil
	}
	if t := latest(append(ss.recordsOf(j), ss.env.SharedChanges(ss.room.name, j.Identity, origin)...)); changelog.Expelled(t) {
		return t
	}
	return nil
}

// refuseExpelled ends the connection of a client that was removed or moved. Recall redirects the next join of a moved one.
func refuseExpelled(c signal.Conn, t *roompb.Tombstone) {
	if t.MoveToken != "" {
		refuse(c, t.Reason, livekit.LeaveRequest_RECONNECT)
	} else {
		refuse(c, t.Reason, livekit.LeaveRequest_DISCONNECT)
	}
}

// raiseFence orders this node's ownership after every known one, even if another node's clock is ahead.
func (p *Participant) raiseFence() {
	if s := p.join.Claims.Session; s != nil {
		p.joinedNS = max(p.joinedNS, s.Fence+1)
	}
	for _, t := range p.room.Sessions.records(p.identity) {
		p.joinedNS = max(p.joinedNS, t.Member.JoinedNs+1)
	}
	if m := p.room.roster.Get(p.identity); m != nil {
		p.joinedNS = max(p.joinedNS, m.JoinedNs+1)
	}
}

// inherit restores the state of the session that a client continues. The participant must have the state from its token,
// which is kept only as far as no record is newer.
func (p *Participant) inherit() {
	r, claims, origin := p.room, p.join.Claims, originOf(p.join)
	if origin == "" {
		return
	}
	records, s := r.Sessions.recordsOf(p.join), claims.Session
	p.history = tokenHistory(claims, origin)
	clock := p.history.Clock
	if last := latest(records).GetMember(); last != nil {
		h := last.History
		current := s == nil || last.JoinedNs >= s.Fence && (last.Info.Sid != s.Sid || last.Version >= uint64(s.Version))
		switch {
		case current && (s == nil || s.Omitted || s.Fence == 0 || h == nil || h.Clock > clock):
			p.setDescription(last.Info)
			if h != nil {
				p.history = proto.CloneOf(h)
			}
		case current && h.Clock == clock: // the token has the same state, to which the join request may have added
			p.history = proto.CloneOf(h)
		case s.Omitted:
			p.info.Metadata = cmp.Or(p.info.Metadata, last.Info.Metadata)
			if len(claims.Attributes) == 0 {
				maps.Copy(p.info.Attributes, last.Info.Attributes)
			}
		}
	}
	for _, t := range append(records, r.env.SharedChanges(r.name, p.identity, p.history.Origin)...) {
		changelog.Merge(p.history, p.info, t.Member)
	}
	if p.join.Amend != nil {
		p.join.Amend(p.info)
	}
	r.setNodeAttribute(p.info.Attributes)
	if !proto.Equal(p.info.Permission, p.claims.Permission()) {
		p.claims.Video.SetPermission(p.info.Permission)
	}
}

// tokenHistory returns the history of the values in a token.
func tokenHistory(c *auth.Claims, origin string) *roompb.History {
	h := new(roompb.History)
	s := c.Session
	// Any record is better than the values that were left out.
	if s != nil && s.Fence != 0 && proto.Unmarshal(s.History, h) == nil && s.Omitted {
		h.Changes = slices.DeleteFunc(h.Changes, func(change *roompb.Change) bool {
			return change.Field == roompb.Change_METADATA || change.Field == roompb.Change_ATTRIBUTE && len(c.Attributes) == 0
		})
	}
	h.Origin = origin
	return h
}

func (p *Participant) setDescription(from *livekit.ParticipantInfo) {
	p.info.Name, p.info.Metadata, p.info.Attributes = from.Name, from.Metadata, make(map[string]string)
	maps.Copy(p.info.Attributes, from.Attributes)
	p.info.Permission = cmp.Or(proto.CloneOf(from.Permission), p.info.Permission)
}

// reclaim handles a client that resumes here with a token from a later owner, of which this node has not heard. It
// reports whether that was the case.
func (p *Participant) reclaim() bool {
	c := p.join.Claims
	if c.Session == nil || c.Session.Sid != p.info.Sid || c.Session.Fence <= p.joinedNS {
		return false
	}
	if own := p.member(); !c.Session.Omitted {
		p.setDescription(&livekit.ParticipantInfo{Name: c.Name, Metadata: c.Metadata, Attributes: c.Attributes, Permission: c.Permission()})
		p.history = tokenHistory(c, p.history.Origin)
		changelog.Merge(p.history, p.info, own.Member)
		p.room.setNodeAttribute(p.info.Attributes)
	}
	p.publisher.AdoptMutes(tokenMutes(c.Session))
	p.version = max(p.version, uint64(c.Session.Version))
	p.raiseFence()
	return true
}

// replaced returns tombstones for the earlier sessions of the participant's identity that have not ended yet.
func (p *Participant) replaced() (out []*roompb.Tombstone) {
	for _, t := range p.room.roster.Records(p.identity, "") {
		if !t.Ended && t.Member.Info.Sid != p.info.Sid && t.Member.JoinedNs < p.joinedNS && !p.room.roster.Stale(t.Member) {
			out = append(out, &roompb.Tombstone{Member: t.Member, Node: t.Node, Reason: livekit.DisconnectReason_DUPLICATE_IDENTITY, Ended: true})
		}
	}
	return out
}

// tombstone returns the last record of a participant that this node is removing. It returns nil for an incomplete
// takeover, after which the client can still resume elsewhere.
func (p *Participant) tombstone(reason livekit.DisconnectReason) []*roompb.Tombstone {
	t := p.member().AsTombstone()
	t.Reason, t.MoveToken, t.Ended = reason, p.moveToken, roster.Ends(reason) || p.moveToken != ""
	if p.takeover == nil {
		return []*roompb.Tombstone{t}
	}
	if reason != livekit.DisconnectReason_CLIENT_INITIATED && !changelog.Expelled(t) {
		return nil
	}
	if prior := p.takeover.prior; prior.JoinedNs != 0 { // the other nodes never saw this node's record
		t.Member.Info.State, t.Member.Info.Tracks = prior.Info.State, prior.Info.Tracks
	}
	return []*roompb.Tombstone{t}
}

// ChangesShared notifies the room that Env.SharedChanges has a new result for an identity.
func (ss *Sessions) ChangesShared(identity string) {
	ss.room.notify(func(e *pendingEvents) { e.shared = addOnce(e.shared, identity) })
}

func (ss *Sessions) mergeShared(identity string) {
	if p := ss.room.local[identity]; p != nil {
		p.merge(ss.env.SharedChanges(ss.room.name, identity, p.history.Origin))
	}
}

// reconcile compares the local sessions with the records that have arrived from other nodes.
func (ss *Sessions) reconcile() {
	for _, identity := range ss.roster.Touched() {
		p := ss.room.local[identity]
		if p == nil {
			continue
		}
		records := ss.roster.Records(identity, ss.env.Self())
		p.merge(records)
		switch t := ss.roster.Tombstone(p.info.Sid); {
		case p.ended():
		case t == nil || !ss.roster.Stale(p.member().Member):
			p.supersede(records)
		case !t.Ended:
			p.yield()
		case t.Reason == livekit.DisconnectReason_DUPLICATE_IDENTITY:
			ss.room.remove(p, t.Reason, livekit.LeaveRequest_DISCONNECT)
		default:
			ss.room.remove(p, t.Reason, livekit.LeaveRequest_RECONNECT)
		}
	}
}

// supersede orders a participant who has just joined after its session on a failed node. A join does not wait for that
// session's record, whose fencing number may come from a clock that is ahead.
func (p *Participant) supersede(records []*roompb.Tombstone) {
	r := p.room
	lost := func(t *roompb.Tombstone) bool {
		return !t.Ended && t.Member.Info.Sid != p.info.Sid && t.Member.JoinedNs >= p.joinedNS &&
			!r.env.Responsive(t.Node)
	}
	if p.newcomer && p.conn != nil && r.env.Now().Sub(p.session.Began) < peerSyncTimeout && slices.ContainsFunc(records, lost) {
		p.raiseFence()
		r.announce(p)
		p.token.refresh()
	}
}

// yield gives up a session that another node has taken over.
func (p *Participant) yield() {
	p.closeSocket(signal.CloseInterrupted, "moved to another node")
	p.room.remove(p, livekit.DisconnectReason_MIGRATION, livekit.LeaveRequest_DISCONNECT)
}

// merge applies the server API calls that other owners of the session have executed.
func (p *Participant) merge(records []*roompb.Tombstone) {
	var added []*roompb.Change
	for _, t := range records {
		switch {
		case changelog.Origin(t.Member) != p.history.Origin && t.Member.Info.Sid != p.info.Sid:
		case t.MoveToken != "":
			p.followMove(t)
			return
		case changelog.Expelled(t):
			p.room.remove(p, t.Reason, livekit.LeaveRequest_DISCONNECT)
			return
		default:
			added = append(added, changelog.Merge(p.history, p.info, t.Member)...)
		}
	}
	if len(added) > 0 {
		p.enforce(added)
	}
}

// MissedMutes returns auth.Claims.Muted for a participant who has these records of one session.
func MissedMutes(records []*roompb.Tombstone) []string {
	merged := new(roompb.History)
	for _, t := range records {
		changelog.Merge(merged, proto.CloneOf(t.Member.Info), t.Member)
	}
	return media.MissedMutes(merged)
}

// followMove completes a move that another owner has executed. A later owner issues a new token, because it may have
// acknowledged further calls before it learned of the move.
func (p *Participant) followMove(t *roompb.Tombstone) {
	c, err := p.room.env.Verify(t.MoveToken)
	if err != nil || p.room.env.TokenRevoked(c) || p.joinedNS <= t.Member.JoinedNs {
		p.peerToken = true
		p.move(t.MoveToken)
		return
	}
	changelog.Merge(p.history, p.info, t.Member)
	if !proto.Equal(p.info.Permission, p.claims.Permission()) {
		p.claims.Video.SetPermission(p.info.Permission)
	}
	p.move(p.token.forRoom(c.Video.Room))
}
