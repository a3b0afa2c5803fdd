package controls

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"maille/node/api"
	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/signin"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
	"maille/relay/fault"
)

// EnforceDue checks each meeting in its own goroutine, so that an unreachable node delays only its own meetings.
func (s *Service) EnforceDue(ctx context.Context, wg *sync.WaitGroup, now time.Time) {
	ctx = api.OnBehalfOf(ctx, "meeting service", "")
	for _, id := range s.watched.start(now) {
		room := directory.RoomName(id)
		s.api.Deps.Faults.Unit(fault.APICall, nil, "room", room).Go(wg, func() {
			occupied := true
			defer func() { s.watched.done(id, occupied, time.Now()) }()
			var err error
			if occupied, err = s.enforceLocally(ctx, id); err != nil {
				s.api.Deps.Log.Debug("the hosts' decisions are not applied yet", "room", room, "err", err)
			}
		})
	}
}

// enforceLocally applies the policy to this node's participants, and reports whether there may be any. It leaves the
// others to their own nodes, so that nodes with different views do not undo each other's work.
func (s *Service) enforceLocally(ctx context.Context, id string) (occupied bool, err error) {
	room, m := directory.RoomName(id), s.api.Directory.Get(id)
	all, err := s.opts.Rooms.Seated(ctx, room)
	if err != nil {
		return true, err
	}
	local := slices.DeleteFunc(slices.Clone(all), func(p *livekit.ParticipantInfo) bool {
		return livekit.NodeOf(p) != s.api.Deps.Cluster.Self()
	})
	current := func(p *livekit.ParticipantInfo) bool { return !outdated(m, p) }
	switch {
	case m == nil && (len(local) == 0 || !s.api.Directory.Deleted(id)): // this node may be behind
		return len(local) > 0, nil
	case len(local) == 0 || slices.ContainsFunc(all, current):
		s.watched.setUsers(id, usersOf(m, local))
		return len(local) > 0, cmp.Or(s.enforce(ctx, m, local), s.opts.Occupied(ctx, m, local))
	}
	// Closing the room also stops a recording, and gives clients the right reason.
	if s.api.Deps.Raft.Quorum() && s.opts.Close(ctx, id) {
		return true, nil
	}
	return true, s.opts.Rooms.ForEach(local, func(p *livekit.ParticipantInfo) error {
		return s.opts.Rooms.Disconnect(ctx, room, p.Identity)
	})
}

func usersOf(m *meetpb.Meeting, seated []*livekit.ParticipantInfo) map[string]bool {
	users := make(map[string]bool)
	for _, p := range seated {
		seat, _ := credentials.SeatOf(p.Attributes)
		users[signin.UserOf(seat.Session(m))] = true
	}
	return users
}

// outdated reports whether a participant's round is over. m is nil if the meeting was deleted.
func outdated(m *meetpb.Meeting, p *livekit.ParticipantInfo) bool {
	seat, _ := credentials.SeatOf(p.Attributes)
	return m == nil || seat.Round < m.Round
}

// enforce removes or updates the participants who differ from what the policy says.
func (s *Service) enforce(ctx context.Context, m *meetpb.Meeting, seated []*livekit.ParticipantInfo) error {
	for _, p := range seated {
		if !outdated(m, p) {
			s.api.Decisions.Resume(m, p.JoinedAtMs)
		}
	}
	controls, room := s.api.Decisions.Controls(m), directory.RoomName(m.Id)
	return s.opts.Rooms.ForEach(seated, func(p *livekit.ParticipantInfo) error {
		seat, _ := credentials.SeatOf(p.Attributes)
		if seat.Round > m.Round { // this node is behind
			return nil
		}
		standing, proof := s.api.Decisions.Standing(m, seat.Attendee), s.api.Checker.OfSeat(m, seat)
		proof.JoinedMs, proof.SeenMs = p.JoinedAtMs, rights.Connected
		if outdated(m, p) || controls.Decide(standing, proof, s.api.Now()) != rights.Admitted {
			return s.opts.Rooms.Disconnect(ctx, room, p.Identity)
		}
		var err error
		if standing.FormerHost && !controls.InForce(standing.Admission) { // so that they can reload, like the others
			err = s.api.Decisions.Admit(ctx, controls, seat.Attendee.As(rights.User))
		}
		permitted := credentials.Permit(p.Permission, controls, standing)
		described := credentials.Describe(maps.Clone(p.Attributes), controls, standing)
		if !permitted && !described {
			return err
		}
		_, updateErr := api.UpdateParticipant.Call(ctx, s.opts.Rooms.Call, &livekit.UpdateParticipantRequest{
			Room: room, Identity: p.Identity, Permission: p.Permission,
			Attributes: credentials.Described(controls, standing),
		})
		return cmp.Or(updateErr, err)
	})
}
