package room

import (
	"maps"
	"slices"
	"time"

	"maille/node/auth"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// maxDepartures limits how many departed participants a room remembers. It is twice the size of a large meeting, and
// each takes about 500 bytes.
const maxDepartures = 2000

// departure describes a participant who has left the room, but whose tokens may still be valid.
type departure struct {
	claims *auth.Claims // nil if another node served the participant
	node   string       // that other node
	at     time.Time
}

// departures holds the latest departure of each identity.
type departures map[string]departure

// add records a departure. At the limit, it first forgets the older half.
func (ds departures) add(identity string, d departure) {
	if len(ds) >= maxDepartures {
		byAge := slices.SortedFunc(maps.Keys(ds), func(a, b string) int { return ds[a].at.Compare(ds[b].at) })
		for _, old := range byAge[:maxDepartures/2] {
			delete(ds, old)
		}
	}
	ds[identity] = d
}

// removeAbsent handles RemoveParticipant for an identity that is not in the roster. The participant may have left
// moments ago in order to evade the removal, or may not have been announced yet.
func (ss *Sessions) removeAbsent(identity string, before time.Time) {
	ss.revoke(identity, before)
	if ss.coversNow(before) { // an order revokes all tokens issued until now
		ss.exchange.TellAll(&roompb.Order{Identity: identity, Remove: true})
	}
}

// revoke revokes the tokens of a participant who is or was in the room, and removes the participant if it is on this
// node. The node that served the participant knows when its token expires, so other nodes act only if that node is gone.
func (ss *Sessions) revoke(identity string, before time.Time) {
	if p := ss.room.local[identity]; p != nil {
		p.expel(before)
		return
	}
	switch d, ok := ss.departed[identity]; {
	case !ok:
	case d.claims != nil:
		ss.env.RevokeTokens(d.claims, before)
		ss.forgetDeparture(identity, before)
	case !ss.exchange.Serves(d.node) || !ss.env.Linked(d.node):
		ss.env.RevokeTokens(auth.Unseen(ss.room.name, identity, ss.env.AgreedNow()), before)
		ss.forgetDeparture(identity, before)
	}
}

// forgetDeparture is called when a participant's tokens have been revoked. Otherwise a repeated RemoveParticipant would
// also revoke the token with which the backend has readmitted the participant in the meantime.
func (ss *Sessions) forgetDeparture(identity string, before time.Time) {
	if ss.coversNow(before) {
		delete(ss.departed, identity)
	}
}

// coversNow reports whether revoking the tokens issued before the given time revokes all existing tokens.
func (ss *Sessions) coversNow(before time.Time) bool {
	return before.IsZero() || before.After(ss.env.AgreedNow())
}

// expel removes a participant and revokes its tokens issued before the given time. The zero time means now.
func (p *Participant) expel(before time.Time) {
	p.room.env.RevokeTokens(p.claims, before)
	p.room.remove(p, livekit.DisconnectReason_PARTICIPANT_REMOVED, livekit.LeaveRequest_DISCONNECT)
	p.room.Sessions.forgetDeparture(p.identity, before)
}

// Expel removes the participants whose tokens have been revoked. It does not wait, because it may be called from the
// room's loop.
func (ss *Sessions) Expel() { ss.room.notify(func(e *pendingEvents) { e.revoked = true }) }

func (ss *Sessions) expel() {
	for _, p := range ss.room.local {
		if ss.env.TokenRevoked(p.claims) {
			ss.room.remove(p, livekit.DisconnectReason_PARTICIPANT_REMOVED, livekit.LeaveRequest_DISCONNECT)
		}
	}
}

// KeysChanged removes the participants whose tokens have been revoked, and sends the others new tokens signed with the
// current keys.
func (ss *Sessions) KeysChanged() {
	ss.room.notify(func(e *pendingEvents) { e.revoked, e.keys = true, true })
}
