package chat

import (
	"cmp"
	"net/url"
	"slices"

	"maille/node/meet/credentials"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/room/events"
	"maille/node/store"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

const (
	// stayLimit is the number of one person's sessions that are kept. They lose the chat of earlier ones.
	stayLimit = 100
	// A node notes departureRate sessions of one room per second, so that no room can fill the table. The burst is a
	// large webinar.
	departureRate  = 1
	departureBurst = 10_000
)

// personKey is the same for all tabs and roles of a person in a meeting.
func personKey(room string, m *meetpb.Meeting, a rights.Attendee, identity string) string {
	return roundKey(room, m) + cmp.Or(a.Person(), "@"+url.PathEscape(identity)) + "/"
}

// NoteDeparture is called when a session has ended. Only these are stored, so a lost entry never lets anyone read more.
func (s *Service) NoteDeparture(d events.Departure) {
	room, p := d.Room, d.Participant
	m := s.meetingOf(room)
	seat, seated := credentials.SeatOf(p.Attributes)
	if m == nil || !seated {
		if _, marked := s.pages.Get(roomKey(room)); !marked {
			return
		}
		seat = credentials.Seat{Round: m.GetRound()}
	}
	if p.Kind != livekit.ParticipantInfo_STANDARD || seat.Round != m.GetRound() ||
		!s.departures.Take(room, s.api.Now()) {
		return
	}
	key := personKey(room, m, seat.Attendee, p.Identity)
	if rows := s.stays.List(key); len(rows) >= stayLimit {
		byAge := func(a, b store.Row[*meetpb.Stay]) int { return cmp.Compare(a.Value.JoinedMs, b.Value.JoinedMs) }
		s.stays.Unshare(slices.MinFunc(rows, byAge).ID)
	}
	if s.api.BelongsElsewhere(room, p.Attributes) { // unlike an outage, a move gives no right to catch up
		d.Reason = livekit.DisconnectReason_PARTICIPANT_REMOVED
	}
	stay := &meetpb.Stay{
		Identity: p.Identity, JoinedMs: p.JoinedAtMs, LeftMs: d.At(s.api.Now()).UnixMilli(), Reason: int32(d.Reason),
	}
	_ = s.stays.Share(key+p.Sid, stay) // maille status reports a full quota
}

// staysOf returns the caller's sessions, including the one that is running.
func (s *Service) staysOf(c *webapi.Call, m *meetpb.Meeting) (stays []*meetpb.Stay, _ error) {
	p, err := s.rooms.Get(c.Ctx, c.Here, c.Identity)
	if err == nil {
		stays = append(stays, &meetpb.Stay{Identity: p.Identity, JoinedMs: p.JoinedAtMs, LeftMs: rights.Connected})
	}
	for _, row := range s.stays.List(personKey(c.Here, m, c.Pass.Attendee, c.Identity)) {
		stays = append(stays, row.Value)
	}
	return stays, webapi.UnlessGone(err)
}
