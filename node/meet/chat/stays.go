package chat

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/meet/credentials"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/room/events"
	"maille/node/store"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
	meshpb "maille/proto/mesh"
)

const (
	// stayLimit is the number of one person's sessions that are kept. They lose the chat of earlier ones.
	stayLimit = 100
	// A node notes departureRate sessions of one room per second, so that no room can fill the table. The burst is a
	// large webinar.
	departureRate  = 1
	departureBurst = 10_000
	// departureTimeout is how long the departure of a session that has left this node's roster may take to be reported.
	departureTimeout = 5 * time.Minute
)

// personKey is the same for all tabs and roles of a person in a meeting.
func personKey(room string, m *meetpb.Meeting, a rights.Attendee, identity string) string {
	return roundKey(room, m) + cmp.Or(a.Person(), "@"+url.PathEscape(identity)) + "/"
}

// keyOfSession returns the personKey of a session whose stay counts.
func (s *Service) keyOfSession(room string, m *meetpb.Meeting, p *livekit.ParticipantInfo) (key string, counts bool) {
	seat, seated := credentials.SeatOf(p.Attributes)
	if m == nil || !seated {
		if _, marked := s.pages.Get(roomKey(room)); !marked {
			return "", false
		}
		seat = credentials.Seat{Round: m.GetRound()}
	}
	return personKey(room, m, seat.Attendee, p.Identity), p.Kind == livekit.ParticipantInfo_STANDARD && seat.Round == m.GetRound()
}

// NoteDeparture is called when a session has ended. Only these are shared, so a lost entry never lets anyone read more.
func (s *Service) NoteDeparture(d events.Departure) {
	room, p := d.Room, d.Participant
	key, counts := s.keyOfSession(room, s.meetingOf(room), p)
	if !counts || !s.departures.Take(room, s.api.Now()) {
		return
	}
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

// runningStays returns entries for the sessions on this node, as if an outage ended them now. They are only for the
// disk, because a node that is killed reports no departure. Their versions lose against that of any real one.
func (s *Service) runningStays(room string, f *roomFile, messages []*meshpb.Entry) (entries []*meshpb.Entry) {
	now, m, self := s.api.Now(), s.meetingOf(room), s.opts.Cluster.Self()
	closed := s.opts.Raft.State().Room(room) == nil
	maps.DeleteFunc(f.running, func(_ string, stay *meetpb.Stay) bool {
		return closed || now.Sub(time.UnixMilli(stay.LeftMs)) > departureTimeout
	})
	leftMs := now.UnixMilli()
	for _, e := range messages { // a message can be dated a little ahead
		leftMs = max(leftMs, valueOf[meetpb.ChatMessage](e).SentMs+1)
	}
	for _, p := range s.opts.Roster(room) {
		if livekit.NodeOf(p) != self {
			continue
		}
		if key, counts := s.keyOfSession(room, m, p); counts {
			if f.running == nil {
				f.running = make(map[string]*meetpb.Stay)
			}
			f.running[key+p.Sid] = &meetpb.Stay{Identity: p.Identity, JoinedMs: p.JoinedAtMs, LeftMs: leftMs}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(f.running)) {
		stay := f.running[id]
		if known := s.stays.EntriesOf(id); len(known) > 0 && known[0].Version > stay.LeftMs {
			delete(f.running, id)
			continue
		}
		value, _ := proto.Marshal(stay) // the identity is from another protobuf message
		entries = append(entries, &meshpb.Entry{
			Key: stayKind.Prefix + id, Value: value, Node: self, Version: stay.LeftMs, // real versions are in ns
			ExpiresMs: stay.LeftMs + stayKind.Life.Milliseconds(),
		})
	}
	return entries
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
