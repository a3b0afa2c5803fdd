package controls

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/meet/credentials"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// This file decides what enforce.go does. It does no I/O.

// roomState says how a node treats its participants in a room.
type roomState int

const (
	roomUnknown roomState = iota // there is nothing to do, or this node has not received the meeting yet
	roomRunning                  // each participant needs a plan
	roomOver                     // the meeting was ended or deleted, and nobody has joined since
)

// stateOf takes the participants on all nodes, and those on this one. m is nil if the meeting is deleted or unknown.
func stateOf(m *meetpb.Meeting, deleted bool, all, local []webapi.Occupant) roomState {
	current := func(p webapi.Occupant) bool { return !outdated(m, p) }
	switch {
	case m == nil && (len(local) == 0 || !deleted):
		return roomUnknown
	case len(local) == 0 || slices.ContainsFunc(all, current):
		return roomRunning
	}
	return roomOver
}

// outdated reports whether a participant's round is over. m is nil if the meeting was deleted.
func outdated(m *meetpb.Meeting, p webapi.Occupant) bool {
	seat, _ := credentials.SeatOf(p.Attributes)
	return m == nil || seat.Round < m.Round
}

// participant is what the service knows about one occupant of a room.
type participant struct {
	webapi.Occupant
	seat     credentials.Seat
	standing rights.Standing
	proof    rights.Proof
	// sinceMs is when they entered the meeting. After a move, that is earlier than their session.
	sinceMs   int64
	belongsIn string           // a room
	companion *meetpb.Decision // the choice of their tab, or nil
}

// plan is what a node must do about one participant. The zero value does nothing.
type plan struct {
	// disconnect excludes all other fields.
	disconnect bool
	// notePresence records that a restriction has found them present, because the note of their move expires.
	notePresence bool
	// recheckIn is how soon the room needs its next check, or 0.
	recheckIn time.Duration
	// moveTo is a room, or "". If the move succeeds, the fields below are left to the check of that room.
	moveTo string
	// admit lets a former host reload the page, like the others who are present.
	admit  bool
	update *livekit.UpdateParticipantRequest
}

// planFor takes the cluster's time.
func planFor(c rights.Controls, p participant, now time.Time) plan {
	admits := func(joinedMs int64) bool {
		proof := p.proof
		proof.JoinedMs, proof.SeenMs = joinedMs, rights.Connected
		return c.Decide(p.standing, proof, now) == rights.Admitted
	}
	admitsSession := admits(p.JoinedAtMs)
	switch {
	case p.seat.Round > c.Meeting.Round: // this node is behind
		return plan{}
	case p.seat.Round < c.Meeting.Round, !admitsSession && !admits(p.sinceMs):
		return plan{disconnect: true}
	}
	todo := plan{
		notePresence: !admitsSession,
		admit:        p.standing.FormerHost && !c.InForce(p.standing.Admission),
		update:       corrections(c, p),
	}
	if p.belongsIn != p.Room {
		todo.moveTo, todo.recheckIn = p.belongsIn, moveRetryInterval
	} else if endsMs := c.OpenGroups(now).GetEndsMs(); endsMs != 0 {
		todo.recheckIn = time.UnixMilli(endsMs).Sub(now)
	}
	return todo
}

// corrections returns the request that makes a participant match the decisions, or nil if they do.
func corrections(c rights.Controls, p participant) *livekit.UpdateParticipantRequest {
	q := &livekit.UpdateParticipantRequest{
		Room: p.Room, Identity: p.Identity,
		Permission: proto.CloneOf(p.Permission), Attributes: credentials.Described(c, p.standing),
	}
	if p.companion != nil {
		q.Attributes[livekit.CompanionAttribute] = credentials.CompanionValue(p.companion)
	}
	if name := p.standing.Name.GetName(); name != "" {
		q.Name, q.Attributes[livekit.NameAttribute] = credentials.CallerName(p.ParticipantInfo, name), name
	}
	differs := credentials.Permit(q.Permission, c, p.standing)
	for name, value := range q.Attributes {
		differs = differs || p.Attributes[name] != value
	}
	if !differs && (q.Name == "" || q.Name == p.Name) {
		return nil
	}
	return q
}
