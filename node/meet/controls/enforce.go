package controls

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"maille/node/api"
	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/signin"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
	"maille/relay/fault"
)

// Enforce applies the decisions until ctx is done. A change of the groups does not wait for the next interval: those
// who move together could not hear each other until the last of their nodes had acted.
func (s *Service) Enforce(ctx context.Context, wg *sync.WaitGroup) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.regrouped:
		case <-time.After(s.watched.wait(time.Now())):
		}
		s.EnforceDue(ctx, wg, time.Now())
	}
}

// EnforceDue checks each room in its own goroutine, so that an unreachable node delays only its own rooms.
func (s *Service) EnforceDue(ctx context.Context, wg *sync.WaitGroup, now time.Time) {
	ctx = api.OnBehalfOf(ctx, "meeting service", "")
	for _, room := range s.watched.start(now) {
		s.opts.Faults.Unit(fault.APICall, nil, "room", room).Go(wg, func() {
			occupied := true
			defer func() { s.watched.done(room, occupied, time.Now()) }()
			var err error
			if occupied, err = s.enforceLocally(ctx, room); err != nil {
				s.opts.Log.Debug("the hosts' decisions are not applied yet", "room", room, "err", err)
			}
		})
	}
}

// enforceLocally applies the policy to this node's participants, and reports whether there may be any. It leaves the
// others to their own nodes, so that nodes with different views do not undo each other's work.
func (s *Service) enforceLocally(ctx context.Context, room string) (occupied bool, err error) {
	id, _ := directory.MeetingID(room)
	m := s.api.Directory.Get(id)
	all, err := s.opts.Rooms.Seated(ctx, room)
	if err != nil {
		return true, err
	}
	local := slices.DeleteFunc(slices.Clone(all), func(p webapi.Occupant) bool {
		return livekit.NodeOf(p.ParticipantInfo) != s.opts.Node
	})
	current := func(p webapi.Occupant) bool { return !outdated(m, p) }
	switch {
	case m == nil && (len(local) == 0 || !s.api.Directory.Deleted(id)): // this node may be behind
		return len(local) > 0, nil
	case len(local) == 0 || slices.ContainsFunc(all, current):
		s.watched.setSignIns(room, signInsOf(m, local))
		return len(local) > 0, cmp.Or(s.enforce(ctx, m, local), s.opts.Occupied(ctx, m, room, local))
	}
	// Closing the room also stops a recording, and gives clients the right reason.
	if s.opts.Quorum() && slices.Contains(s.api.RoomsOf(id), room) && s.opts.Close(ctx, id) {
		return true, nil
	}
	return true, s.opts.Rooms.ForEach(local, func(p webapi.Occupant) error {
		return s.opts.Rooms.Disconnect(ctx, p)
	})
}

func signInsOf(m *meetpb.Meeting, seated []webapi.Occupant) map[string]bool {
	subjects := make(map[string]bool)
	for _, p := range seated {
		seat, _ := credentials.SeatOf(p.Attributes)
		for _, subject := range signin.SubjectsOf(seat.Session(m)) {
			subjects[subject] = true
		}
	}
	return subjects
}

// outdated reports whether a participant's round is over. m is nil if the meeting was deleted.
func outdated(m *meetpb.Meeting, p webapi.Occupant) bool {
	seat, _ := credentials.SeatOf(p.Attributes)
	return m == nil || seat.Round < m.Round
}

// mayStay decides about a participant who is present since sinceMs, which is earlier than their session after a move.
func (s *Service) mayStay(c rights.Controls, standing rights.Standing, p webapi.Occupant, sinceMs int64) bool {
	seat, _ := credentials.SeatOf(p.Attributes)
	proof := s.api.Checker.OfSeat(c.Meeting, seat)
	admits := func(joinedMs int64) bool {
		proof.JoinedMs, proof.SeenMs = joinedMs, rights.Connected
		return c.Decide(standing, proof, s.api.Now()) == rights.Admitted
	}
	if admits(p.JoinedAtMs) {
		return true
	}
	if !admits(sinceMs) {
		return false
	}
	_ = s.api.Decisions.NotePresence(c, seat.Attendee) // the note of the move expires; the next check tries again
	return true
}

// enforce removes, moves or updates the participants who differ from what the policy says.
func (s *Service) enforce(ctx context.Context, m *meetpb.Meeting, seated []webapi.Occupant) error {
	for _, p := range seated {
		if !outdated(m, p) {
			s.api.Decisions.Resume(m, p.JoinedAtMs)
		}
	}
	controls := s.api.Decisions.Controls(m)
	return s.opts.Rooms.ForEach(seated, func(p webapi.Occupant) error {
		seat, _ := credentials.SeatOf(p.Attributes)
		if seat.Round > m.Round { // this node is behind
			return nil
		}
		standing := s.api.Decisions.Standing(m, seat.Attendee)
		sinceMs := cmp.Or(s.api.Decisions.RecentMove(m, seat.Attendee).GetSinceMs(), p.JoinedAtMs)
		if outdated(m, p) || !s.mayStay(controls, standing, p, sinceMs) {
			return s.opts.Rooms.Disconnect(ctx, p)
		}
		if to := s.api.RoomOf(controls, standing); to != p.Room {
			s.watched.checkBy(p.Room, time.Now().Add(moveRetryInterval))
			s.api.Decisions.NoteMove(m, seat.Attendee, directory.GroupOf(to), sinceMs)
			if s.opts.Move(ctx, controls, p, to) == nil { // otherwise the hosts see why, and the rest still applies
				return nil
			}
		} else if endsMs := controls.OpenGroups(s.api.Now()).GetEndsMs(); endsMs != 0 {
			s.watched.checkBy(p.Room, time.Now().Add(time.UnixMilli(endsMs).Sub(s.api.Now())))
		}
		var err error
		if standing.FormerHost && !controls.InForce(standing.Admission) { // so that they can reload, like the others
			err = s.api.Decisions.Admit(ctx, controls, seat.Attendee.As(rights.User))
		}
		update := corrections(controls, standing, s.api.Decisions.Companion(controls, p.Identity), p)
		if update == nil {
			return err
		}
		_, updateErr := api.UpdateParticipant.Call(ctx, s.opts.Rooms.Call, update)
		return cmp.Or(updateErr, err)
	})
}

// corrections returns the request that makes a participant match the decisions, or nil if they do. companion is the
// choice of their tab, or nil.
func corrections(
	c rights.Controls, s rights.Standing, companion *meetpb.Decision, p webapi.Occupant,
) *livekit.UpdateParticipantRequest {
	q := &livekit.UpdateParticipantRequest{
		Room: p.Room, Identity: p.Identity, Permission: p.Permission, Attributes: credentials.Described(c, s),
	}
	if companion != nil {
		q.Attributes[livekit.CompanionAttribute] = credentials.CompanionValue(companion)
	}
	if name := s.Name.GetName(); name != "" {
		q.Name, q.Attributes[livekit.NameAttribute] = credentials.CallerName(p.ParticipantInfo, name), name
	}
	differs := credentials.Permit(q.Permission, c, s)
	for name, value := range q.Attributes {
		differs = differs || p.Attributes[name] != value
	}
	if !differs && (q.Name == "" || q.Name == p.Name) {
		return nil
	}
	return q
}
