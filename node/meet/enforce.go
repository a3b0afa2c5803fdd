package meet

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"maille/node/api"
	"maille/node/meet/admission"
	"maille/node/meet/directory"
	"maille/node/room/events"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
	"maille/relay/fault"
)

// callConcurrency is the number of server API calls that one action runs at a time, which is a room's share of them.
const callConcurrency = 8

func (s *Service) observe(e *livekit.WebhookEvent) {
	id, ok := directory.MeetingID(e.GetRoom().GetName())
	if !ok {
		return
	}
	if _, seated := seatOf(e.Participant.GetAttributes()); seated || e.Participant == nil {
		s.usage.Event(e, time.Now())
	}
	if e.Event == events.Joined || e.Event == events.Left {
		s.noteVisit(id, e)
	}
	switch e.Event {
	case events.Joined, events.TrackPublished:
		s.watched.add(id, time.Now())
	case events.RoomFinished:
		if m := s.directory.Get(id); m != nil {
			if err := s.decisions.finish(m, e.Room.Sid, s.eraseChat(id)); err != nil {
				s.deps.Log.Warn("the hosts' decisions stay in force after the meeting", "room", e.Room.Name, "err", err)
			}
			s.decisions.release(id, m)
		}
	}
}

// enforceDue checks each meeting in its own goroutine, so that an unreachable node delays only its own meetings.
func (s *Service) enforceDue(now time.Time) {
	ctx := api.OnBehalfOf(s.ctx, "meeting service", "")
	for _, id := range s.watched.start(now) {
		s.deps.Faults.Unit(fault.APICall, nil, "room", directory.RoomName(id)).Go(&s.wg, func() {
			occupied := true
			defer func() { s.watched.done(id, occupied, time.Now()) }()
			var err error
			if occupied, err = s.enforceLocally(ctx, id); err != nil {
				s.deps.Log.Debug("the hosts' decisions are not applied yet", "room", directory.RoomName(id), "err", err)
			}
		})
	}
}

// enforceLocally applies the decisions to this node's participants, and reports whether there may be any. It leaves the
// others to their own nodes, so that nodes with different views do not undo each other's work.
func (s *Service) enforceLocally(ctx context.Context, id string) (occupied bool, err error) {
	all, err := s.seated(ctx, id)
	if err != nil {
		return true, err
	}
	local := slices.DeleteFunc(slices.Clone(all), func(p *livekit.ParticipantInfo) bool { return livekit.NodeOf(p) != s.deps.Cluster.Self() })
	if len(local) == 0 {
		return false, nil
	}
	m := s.directory.Get(id)
	if m == nil && !s.directory.Deleted(id) { // this node is behind
		return true, nil
	}
	if slices.ContainsFunc(all, func(p *livekit.ParticipantInfo) bool { return !outdated(m, p) }) {
		return true, cmp.Or(s.enforce(ctx, m, local), s.postponeExpiry(ctx, m))
	}
	if s.deps.Raft.Quorum() && s.closeRoom(ctx, id) { // this also stops a recording, and gives clients the right reason
		return true, nil
	}
	return true, s.forEach(local, func(p *livekit.ParticipantInfo) error { return s.disconnect(ctx, id, p.Identity) })
}

// outdated reports whether a participant's round is over. m is nil if the meeting was deleted.
func outdated(m *meetpb.Meeting, p *livekit.ParticipantInfo) bool {
	seat, _ := seatOf(p.Attributes)
	return m == nil || seat.round < m.Round
}

// enforce removes or updates the participants who differ from what the hosts have decided.
func (s *Service) enforce(ctx context.Context, m *meetpb.Meeting, seated []*livekit.ParticipantInfo) error {
	for _, p := range seated {
		if !outdated(m, p) {
			s.decisions.resume(m, p.JoinedAtMs)
		}
	}
	controls := s.decisions.controls(m)
	return s.forEach(seated, func(p *livekit.ParticipantInfo) error {
		seat, _ := seatOf(p.Attributes)
		if seat.round > m.Round { // this node is behind
			return nil
		}
		standing := s.decisions.standing(m, seat.attendee)
		proof := admission.Proof{AdmittedMs: seat.admittedMs, Colleague: isColleague(p.Attributes), JoinedMs: p.JoinedAtMs, SeenMs: math.MaxInt64}
		if outdated(m, p) || controls.Decide(standing, proof, s.now()) != admission.Admitted {
			return s.disconnect(ctx, m.Id, p.Identity)
		}
		role := string(controls.Role(standing))
		if changed := permit(p.Permission, controls, standing); !changed && p.Attributes[roleAttribute] == role {
			return nil
		}
		_, err := s.deps.Call(ctx, "RoomService/UpdateParticipant", &livekit.UpdateParticipantRequest{
			Room: directory.RoomName(m.Id), Identity: p.Identity, Permission: p.Permission, Attributes: map[string]string{roleAttribute: role},
		})
		return err
	})
}

func (s *Service) disconnect(ctx context.Context, id, identity string) error {
	_, err := s.deps.Call(ctx, "RoomService/RemoveParticipant", &livekit.RoomParticipantIdentity{Room: directory.RoomName(id), Identity: identity})
	return unlessGone(err)
}

func (s *Service) participants(ctx context.Context, id string) ([]*livekit.ParticipantInfo, error) {
	list, err := api.Invoke[*livekit.ListParticipantsResponse](ctx, s.deps.Call, "RoomService/ListParticipants", &livekit.ListParticipantsRequest{Room: directory.RoomName(id)})
	return list.GetParticipants(), err
}

// seated lists the participants whom the service has admitted.
func (s *Service) seated(ctx context.Context, id string) ([]*livekit.ParticipantInfo, error) {
	all, err := s.participants(ctx, id)
	return slices.DeleteFunc(all, func(p *livekit.ParticipantInfo) bool {
		_, ok := seatOf(p.Attributes)
		return !ok
	}), err
}

// forEach calls fn concurrently for all participants. It returns the first error, unless that participant has left.
func (s *Service) forEach(participants []*livekit.ParticipantInfo, fn func(*livekit.ParticipantInfo) error) error {
	errs, unit := slices.Repeat([]error{fault.ErrPanic}, len(participants)), s.deps.Faults.Unit(fault.APICall, nil)
	unit.Each(len(participants), callConcurrency, func(i int) { errs[i] = unlessGone(fn(participants[i])) })
	return cmp.Or(errs...)
}
