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
	here := api.OnThisNode(ctx)
	all, err := s.opts.Rooms.Seated(here, room)
	if err != nil {
		return true, err
	}
	local := slices.DeleteFunc(slices.Clone(all), func(p webapi.Occupant) bool {
		return livekit.NodeOf(p.ParticipantInfo) != s.opts.Node
	})
	switch stateOf(m, m == nil && s.api.Directory.Deleted(id), all, local) {
	case roomRunning:
		s.watched.setSignIns(room, s.signInsOf(m, local))
		err = cmp.Or(s.enforce(here, m, local), s.opts.Occupied(ctx, m, room, local))
		s.markMissing(m, room, all)
	case roomOver:
		err = s.clear(here, id, room, local)
	}
	return len(local) > 0, err
}

// clear prefers to close the room, which also stops a recording, and gives clients the right reason.
func (s *Service) clear(ctx context.Context, id, room string, local []webapi.Occupant) error {
	if s.opts.Quorum() && slices.Contains(s.api.RoomsOf(id), room) {
		closed := s.opts.Close(ctx, id)
		if closed {
			return nil
		}
	}
	return s.opts.Rooms.ForEach(local, func(p webapi.Occupant) error { return s.opts.Rooms.Disconnect(ctx, p) })
}

func (s *Service) signInsOf(m *meetpb.Meeting, seated []webapi.Occupant) map[string]bool {
	subjects := make(map[string]bool)
	for _, p := range seated {
		seat, _ := credentials.SeatOf(p.Attributes)
		for _, subject := range s.api.Checker.SignIn.Subjects(seat.Session(m)) {
			subjects[subject] = true
		}
	}
	return subjects
}

// enforce removes, moves or updates the participants who differ from what the policy says.
func (s *Service) enforce(ctx context.Context, m *meetpb.Meeting, seated []webapi.Occupant) error {
	for _, p := range seated {
		if !outdated(m, p) {
			s.api.Decisions.Resume(m, p.JoinedAtMs)
		}
	}
	c := s.api.Decisions.Controls(m)
	return s.opts.Rooms.ForEach(seated, func(p webapi.Occupant) error {
		who := s.lookUp(c, p)
		return s.carryOut(ctx, c, who, planFor(c, who, s.api.Now()))
	})
}

func (s *Service) lookUp(c rights.Controls, p webapi.Occupant) participant {
	seat, _ := credentials.SeatOf(p.Attributes)
	standing := s.api.Decisions.Standing(c.Meeting, seat.Attendee)
	s.api.Decisions.NoteSidelined(c, &standing)
	return participant{
		Occupant: p, seat: seat, standing: standing,
		proof:     s.api.Checker.OfSeat(c.Meeting, seat),
		sinceMs:   cmp.Or(s.api.Decisions.RecentMove(c.Meeting, seat.Attendee).GetSinceMs(), p.JoinedAtMs),
		belongsIn: s.api.RoomOf(c, standing),
		companion: s.api.Decisions.Companion(c, p.Identity),
	}
}

func (s *Service) carryOut(ctx context.Context, c rights.Controls, p participant, todo plan) (err error) {
	if todo.disconnect {
		return s.opts.Rooms.Disconnect(ctx, p.Occupant)
	}
	if todo.notePresence {
		_ = s.api.Decisions.NotePresence(c, p.seat.Attendee) // the next check retries
	}
	if todo.recheckIn > 0 {
		s.watched.checkBy(p.Room, time.Now().Add(todo.recheckIn))
	}
	if todo.moveTo != "" {
		s.api.Decisions.NoteMove(c.Meeting, p.seat.Attendee, directory.GroupOf(todo.moveTo), p.sinceMs)
		moveErr := s.opts.Move(ctx, c, p.Occupant, todo.moveTo)
		if moveErr == nil { // otherwise the hosts see why, and the rest still applies
			return nil
		}
	}
	if todo.admit {
		err = s.api.Decisions.Admit(ctx, c, p.seat.Attendee.As(rights.User))
	}
	if todo.update != nil {
		_, updateErr := api.UpdateParticipant.Call(ctx, s.opts.Rooms.Call, todo.update)
		err = cmp.Or(updateErr, err)
	}
	return err
}
