package meet

import (
	"slices"

	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/quality/connevent"
	"maille/node/room/events"
	"maille/proto/livekit"
)

// observe passes the events of this node's rooms to the parts of the service.
func (s *Service) observe(e *livekit.WebhookEvent) {
	room := e.GetRoom().GetName()
	leftovers := false
	if e.Event == events.RoomFinished {
		leftovers = s.endActivities(room)
	}
	id, ok := directory.MeetingID(room)
	if !ok {
		return
	}
	switch e.Event {
	case events.Joined:
		s.attendance.Note(id, e.Participant, 0)
		s.noteArrival(id, room, e.Participant)
		s.controls.Watch(room)
	case events.TrackPublished:
		s.controls.Watch(room)
	case events.RoomFinished:
		s.finishIfEmpty(id, e.Room, leftovers)
	}
}

func (s *Service) noteArrival(id, room string, p *livekit.ParticipantInfo) {
	seat, seated := credentials.SeatOf(p.Attributes)
	if !seated || s.api.Decisions.LastGroups(id) == nil {
		return
	}
	if m := s.api.Directory.Get(id); m != nil {
		s.api.Decisions.NoteArrival(m, seat.Attendee, directory.GroupOf(room))
	}
}

// finishIfEmpty ends a meeting when the last of its rooms has closed.
func (s *Service) finishIfEmpty(id string, closed *livekit.Room, leftovers bool) {
	m := s.api.Directory.Get(id)
	others := slices.DeleteFunc(s.api.RoomsOf(id), func(room string) bool { return room == closed.Name })
	if m == nil || s.api.AnyOpen(others) {
		return
	}
	if err := s.api.Decisions.Finish(m, closed.Sid, leftovers); err != nil {
		s.deps.Log.Warn("the hosts' decisions stay in force after the meeting", "room", closed.Name, "err", err)
	}
	s.api.Decisions.Release(id, m)
}

// AwaitsGroups reports whether a room is a main room whose groups are in use. It keeps its chat for their return.
func (s *Service) AwaitsGroups(room string) bool {
	id, ok := directory.MeetingID(room)
	return ok && directory.GroupOf(room) == "" && s.api.AnyOpen(s.api.RoomsOf(id)[1:])
}

// BelongsElsewhere is webapi.Router.BelongsElsewhere.
func (s *Service) BelongsElsewhere(room string, attributes map[string]string) bool {
	return s.api.BelongsElsewhere(room, attributes)
}

func (s *Service) observeDeparture(d events.Departure) {
	s.chat.NoteDeparture(d)
	if id, ok := directory.MeetingID(d.Room); ok && d.Joined {
		s.attendance.Note(id, d.Participant, max(d.At(s.api.Now()).Unix(), d.Participant.JoinedAt))
	}
}

func (s *Service) observeConnection(e connevent.Event) {
	if _, ok := directory.MeetingID(e.Join.Room); ok {
		s.controls.NoteConnection(e)
	}
}
