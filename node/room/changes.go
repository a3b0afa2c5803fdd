package room

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/room/changelog"
	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// A server API call that changes a session is added to the session's history, and is acknowledged once another node
// holds it.

// Record implements media.Participant. It adds changes to the history and replicates them, regardless of the client's
// rate limit.
func (p *Participant) Record(changes ...*roompb.Change) {
	changelog.Add(p.history, p.room.env.Now(), changes...)
	p.room.Sessions.share(p.member().AsTombstone())
	p.room.announce(p)
}

// History implements media.Participant.
func (p *Participant) History() *roompb.History { return p.history }

// share sends the server API's changes to all nodes, in case the owner and the standby fail together. The records of a
// room that is restricted to some regions stay in those regions.
func (ss *Sessions) share(t *roompb.Tombstone) {
	if len(ss.room.regions()) == 0 {
		ss.env.ShareChanges(ss.room.name, &roompb.Tombstone{Member: changelog.Excerpt(t.Member), Reason: t.Reason, MoveToken: t.MoveToken})
	}
}

// renewShared keeps the changes that are not in the client's token from expiring.
func (p *Participant) renewShared() {
	if slices.ContainsFunc(p.history.Changes, func(c *roompb.Change) bool { return !changelog.InToken(c) && !c.Released }) {
		p.room.Sessions.share(p.member().AsTombstone())
	}
}

// enforce puts changes from another owner's record into effect.
func (p *Participant) enforce(changes []*roompb.Change) {
	p.room.setNodeAttribute(p.info.Attributes)
	p.publisher.RestoreMutes()
	p.restoreSubscriptions()
	p.applyPermission()
	if p.takeover == nil && slices.ContainsFunc(changes, func(c *roompb.Change) bool { return c.Field == roompb.Change_FORWARD }) {
		p.forwards.restore(nil)
	}
	p.room.announce(p)
	p.token.refresh()
}

func (p *Participant) applyPermission() {
	p.claims.Video.SetPermission(p.info.Permission)
	p.publisher.Permitted()
	if !p.info.Permission.CanPublishData {
		p.data.Withdraw()
	}
	p.subscriber.Update()
	p.data.Update()
}

func subscriptionChanges(u *livekit.UpdateSubscription, byClient bool) (out []*roompb.Change) {
	sids := slices.Clone(u.GetTrackSids())
	for _, t := range u.GetParticipantTracks() {
		sids = append(sids, t.GetTrackSids()...)
	}
	for _, sid := range sids {
		out = append(out, &roompb.Change{Field: roompb.Change_SUBSCRIPTION, Key: sid, On: u.Subscribe, Released: byClient})
	}
	return out
}

// subscribe handles a client's own subscription request, which replaces the server API's choice for those tracks.
func (p *Participant) subscribe(u *livekit.UpdateSubscription) {
	urgent := p.subscriber.Urgent(u)
	p.subscriber.Choose(u)
	p.subscriber.Update()
	if urgent && !p.single() {
		p.negotiate()
	}
	if released := changelog.Overriding(p.history, subscriptionChanges(u, true)); len(released) > 0 {
		p.Record(released...)
	}
}

func (p *Participant) restoreSubscriptions() {
	for _, c := range p.history.Changes {
		if c.Field == roompb.Change_SUBSCRIPTION && !c.Released {
			p.subscriber.Choose(&livekit.UpdateSubscription{TrackSids: []string{c.Key}, Subscribe: c.On})
		}
	}
}

// write describes a server API call that has been executed but not acknowledged.
type write struct {
	room   *Room
	target *Participant // nil if the call does not concern a client's session
	socket signal.Conn  // the target's, before the call
}

// acknowledge returns nil once the call's effect would survive the loss of this node. If no other node is reachable, a
// client that has stayed connected holds the second copy, so that hosts can moderate on a cluster's last node.
func (w write) acknowledge(ctx context.Context) error {
	r, p := w.room, w.target
	copied := r.Sessions.AwaitCopy(ctx)
	if p == nil {
		return nil
	}
	return r.callErr(func() error {
		t := r.roster.Tombstone(p.info.Sid)
		expelled := changelog.Expelled(t)
		switch {
		case p.peerToken, t.GetMoveToken() != "" && t.MoveToken != p.moveToken: // another owner has moved the participant
			return errMigrating(p.identity)
		case p.ended() && !expelled && (!t.GetEnded() || t.Node != r.env.Self() || t.Reason == livekit.DisconnectReason_DUPLICATE_IDENTITY):
			return errMigrating(p.identity)
		case copied, w.socket != nil && (p.conn == w.socket || expelled):
			return nil
		}
		return status.Errorf(codes.Unavailable, "neither participant %q nor another node is reachable, so the change may be lost; retry", p.identity)
	})
}

// newWrite must be called before the call is executed.
func (p *Participant) newWrite() *write {
	return &write{room: p.room, target: p, socket: p.conn}
}

func errMigrating(identity string) error {
	return status.Errorf(codes.Unavailable, "participant %q is migrating to another node; retry", identity)
}

// copyTimeout limits the wait for other nodes to confirm a change. It allows for replacing a standby that has just
// failed, and is shorter than the 2 s for which a node waits for a forwarded API call.
const copyTimeout = 1500 * time.Millisecond

// AwaitCopy waits until the room's responsive nodes hold everything that this node has reported. It returns false if no
// node does within copyTimeout, unless the cluster has no node that could.
func (ss *Sessions) AwaitCopy(ctx context.Context) (copied bool) {
	var version uint64
	if ss.room.call(func() { version = ss.exchange.Confirm() }) != nil {
		return false
	}
	ss.room.await(ctx, copyTimeout, func() bool {
		some, all := ss.exchange.Held(version)
		copied = some || ss.roster.Empty() || ss.exchange.Alone() && !ss.env.Isolated()
		return copied && all || ss.settledAlone()
	})
	return copied
}

// noteIsolation counts ticks rather than time, because a process that was suspended has not yet seen its sockets close.
func (ss *Sessions) noteIsolation() {
	if ss.isolatedTicks++; ss.roster.Empty() || !ss.env.Isolated() {
		ss.isolatedTicks = 0
	}
}

// settledAlone reports whether this node has been isolated for long enough to know which clients it still serves.
func (ss *Sessions) settledAlone() bool {
	return ss.isolatedTicks > int(copyTimeout/tickInterval) && ss.env.Isolated()
}
