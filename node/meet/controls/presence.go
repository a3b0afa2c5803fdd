package controls

import (
	"cmp"
	"slices"
	"time"

	"maille/node/meet/credentials"
	"maille/node/meet/decisions"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/quality/connevent"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// A restriction spares those who are present. The rooms do not list the participants of a node that has failed or
// restarted until they return, so each node also stores its sessions. One that a fault has interrupted counts as
// present for rights.ResumePeriod after a node has found it missing.

// interruptions are the reasons for which a node ends a session that its client then continues elsewhere.
var interruptions = []string{
	livekit.DisconnectReason_SERVER_SHUTDOWN.String(), livekit.DisconnectReason_MIGRATION.String(),
	livekit.DisconnectReason_ROOM_CLOSED.String(),
}

// NoteConnection follows the sessions of this node. One whose media has not connected changes nothing: an attempt to
// return must not cost its participant their presence, nor renew it.
func (s *Service) NoteConnection(e connevent.Event) {
	ended := e.Kind == connevent.Ended && e.Connected && !slices.Contains(interruptions, e.Reason)
	if e.Kind != connevent.Connected && !ended {
		return
	}
	id, _ := directory.MeetingID(e.Join.Room)
	seat, seated := credentials.SeatOf(e.Join.Claims.Attributes)
	m := s.api.Directory.Get(id)
	if !seated || m == nil || seat.Round != m.Round {
		return
	}
	session := decisions.Session{
		Identity: e.Join.Identity, Node: s.opts.Node, Sid: e.Sid, Group: directory.GroupOf(e.Join.Room),
	}
	if ended {
		s.api.Decisions.EndSession(m, session)
	} else {
		s.api.Decisions.StartSession(m, session)
	}
}

// markMissing takes all participants of a room. It also covers the rooms that have closed, which no node checks.
func (s *Service) markMissing(m *meetpb.Meeting, room string, all []webapi.Occupant) {
	nodes := make(map[string]string, len(all)) // by sid
	for _, p := range all {
		nodes[p.Sid] = livekit.NodeOf(p.ParticipantInfo)
	}
	for _, session := range s.api.Decisions.Sessions(s.api.Decisions.Controls(m)) {
		own := directory.GroupRoom(m.Id, session.Group)
		if own != room && s.api.AnyOpen([]string{own}) {
			continue
		}
		if missing := nodes[session.Sid] != session.Node; missing != (session.MissingMs != 0) {
			s.api.Decisions.MarkSession(m, session, missing)
		}
	}
}

// present returns the sorted attendees whom a restriction spares.
func present(seated []webapi.Occupant, sessions []decisions.Session, now time.Time) (attendees []string) {
	for _, a := range attendeesOf(seated) {
		attendees = append(attendees, string(a))
	}
	for _, session := range sessions {
		if now.Sub(time.UnixMilli(cmp.Or(session.MissingMs, now.UnixMilli()))) < rights.ResumePeriod {
			attendees = append(attendees, string(credentials.ParseAttendee(session.Identity)))
		}
	}
	slices.Sort(attendees)
	return slices.Compact(attendees)
}
