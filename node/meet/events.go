package meet

import (
	"time"

	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/quality/connevent"
	"maille/node/room/events"
	"maille/proto/livekit"
)

// observe passes the events of this node's rooms to the parts of the service.
func (s *Service) observe(e *livekit.WebhookEvent) {
	room := e.GetRoom().GetName()
	hadChat := false
	if e.Event == events.RoomFinished {
		hadChat = s.chat.Erase(room)
	}
	id, ok := directory.MeetingID(room)
	if !ok {
		return
	}
	if _, seated := credentials.SeatOf(e.Participant.GetAttributes()); seated || e.Participant == nil {
		s.usage.Event(e, time.Now())
	}
	switch e.Event {
	case events.Joined:
		s.attendance.Note(id, e.Participant, 0)
		s.controls.Watch(id)
	case events.TrackPublished:
		s.controls.Watch(id)
	case events.RoomFinished:
		if m := s.api.Directory.Get(id); m != nil {
			if err := s.api.Decisions.Finish(m, e.Room.Sid, hadChat); err != nil {
				s.api.Deps.Log.Warn("the hosts' decisions stay in force after the meeting", "room", room, "err", err)
			}
			s.api.Decisions.Release(id, m)
		}
	}
}

func (s *Service) observeDeparture(d events.Departure) {
	s.chat.NoteDeparture(d)
	if id, ok := directory.MeetingID(d.Room); ok && d.Joined {
		s.attendance.Note(id, d.Participant, max(d.At(s.api.Now()).Unix(), d.Participant.JoinedAt))
	}
}

func (s *Service) observeConnection(e connevent.Event) {
	if _, ok := directory.MeetingID(e.Join.Room); ok {
		s.usage.Connection(e)
	}
}
