package room

import (
	"cmp"
	"maps"
	"slices"

	"maille/node/room/liveness"
	"maille/node/room/quirks"
	"maille/proto/livekit"
)

// activeSubscriptions is about how many of a client's subscriptions carry media, however large the room is: a 3x3 grid
// and three speakers.
const activeSubscriptions = 12

// migrationOrder returns the local clients. Publishers go first, because a subscriber that migrated at the same time as
// its publisher would lose media for twice as long.
func (ss *Sessions) migrationOrder() []*Participant {
	return slices.SortedFunc(maps.Values(ss.room.local), func(a, b *Participant) int {
		return cmp.Or(-cmp.Compare(min(len(a.publisher.Sids()), 1), min(len(b.publisher.Sids()), 1)), cmp.Compare(a.joinedNS, b.joinedNS))
	})
}

// MoveSome asks up to limit clients to migrate to another node. Each client is asked at most once per round.
func (ss *Sessions) MoveSome(limit int, round int64) (asked int) {
	_ = ss.room.call(func() {
		for _, p := range ss.migrationOrder() {
			if asked < limit && p.moveRound != round && p.session.State == liveness.Present {
				p.moveRound = round
				ss.migrate(p)
				asked++
			}
		}
	})
	return asked
}

// Staying reports whether this node has participants of the room who are not moving to another.
func (ss *Sessions) Staying() (yes bool) {
	_ = ss.room.call(func() {
		yes = len(ss.room.forwarded) > 0
		for _, p := range ss.room.local {
			yes = yes || p.session.State < liveness.Moving
		}
	})
	return yes
}

// Mobility describes how a room could leave a node that keeps running.
type Mobility struct {
	// Movable lists the identities to pass to MoveClient, in order.
	Movable []string
	// The other fields are those of policy.Meeting.
	Rejoining, Fixed, Streams int
}

// Mobility reports which local participants can move to another node. It returns the zero value if the room is closed.
func (ss *Sessions) Mobility() (m Mobility) {
	_ = ss.room.call(func() {
		m.Fixed = len(ss.room.forwarded) + len(ss.room.recorders.byIdentity)
		m.Streams = m.Fixed
		for _, p := range ss.migrationOrder() {
			m.Streams += len(p.publisher.Sids()) + min(p.subscriber.Count(), activeSubscriptions)
			if !p.movable() {
				m.Fixed++
				continue
			}
			m.Movable = append(m.Movable, p.identity)
			if p.quirks.Has(quirks.FixedCertificate) {
				m.Rejoining++
			}
		}
	})
	return m
}

// MoveClient asks a client to migrate, unless it cannot do so safely. It reports whether it has asked.
func (ss *Sessions) MoveClient(identity string) (asked bool) {
	_ = ss.room.call(func() {
		p := ss.room.local[identity]
		if asked = p != nil && p.movable(); asked {
			ss.migrate(p)
		}
	})
	return asked
}

// movable reports whether a client is connected and will return after a migration. Of the clients that must rejoin,
// only a browser is sure to: a WHIP session ends, and a program may exit or lose its place in a file.
func (p *Participant) movable() bool {
	connected := p.session.State == liveness.Present && p.session.Socket && p.session.Connected && p.takeover == nil
	return connected && (!p.quirks.Has(quirks.FixedCertificate) || p.join.Client.GetSdk() == livekit.ClientInfo_JS)
}

func (ss *Sessions) migrate(p *Participant) {
	if p.quirks.Has(quirks.FixedCertificate) {
		ss.room.remove(p, livekit.DisconnectReason_MIGRATION, livekit.LeaveRequest_RECONNECT)
		return
	}
	settling := p.quirks.Has(quirks.FragileResume) && ss.env.Now().Sub(p.resumedAt) < quirks.ResumeSettleTime
	p.moveDeferred = settling || p.data.ResendDue()
	if p.moveDeferred {
		return
	}
	p.session.State = liveness.Moving
	p.data.Pause()
	p.askToResume(livekit.DisconnectReason_MIGRATION)
}
