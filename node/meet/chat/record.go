package chat

import (
	"slices"

	"maille/node/meet/credentials"
	"maille/node/meet/webapi"
	"maille/node/room/events"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

const (
	// A room keeps messageLimit messages, up to sizeLimit bytes of text.
	messageLimit = 200
	sizeLimit    = 64 << 10
	// fairShare of either limit is safe from another person's messages.
	fairShare = 0.25
	// messageIDLimit fits a UUID, in bytes.
	messageIDLimit = 40
	// textLimit is what is kept of one message, in characters.
	textLimit = 5000
	// fileLimit is the size of an attachment's description, in bytes. The page's are shorter.
	fileLimit = 1 << 10
	// A node keeps messageRate messages of one participant per second. The burst exceeds the page's outbox.
	messageRate, messageBurst = 5, 50
)

// Record adds a message that a room on this node has carried. It runs on the room's loop.
func (s *Service) Record(c events.Chat) {
	now := s.api.Now()
	if len(c.ID) > messageIDLimit || !s.senders.Take(roomKey(c.Room)+c.Sender.Identity, now) {
		return
	}
	m := &meetpb.ChatMessage{
		Id: c.ID, Identity: c.Sender.Identity, Name: c.Sender.Name, Text: webapi.Truncate(c.Text, textLimit),
		SentMs: now.Add(-c.Age).UnixMilli(),
	}
	if len(c.File) <= fileLimit {
		m.File = c.File
	}
	if m.Text != c.Text {
		m.Text += "…"
	}
	meeting := s.meetingOf(c.Room)
	if _, seated := credentials.SeatOf(c.Sender.Attributes); seated && meeting != nil {
		m.Role = c.Sender.Attributes[livekit.RoleAttribute]
	}
	earlier := s.messages(c.Room, meeting)
	if len(earlier) > 0 && earlier[0].Value.SentMs >= now.UnixMilli() { // by a clock that is ahead, or in a burst
		m.SentMs = earlier[0].Value.SentMs + 1
	}
	_ = s.add(c.Room, m, earlier) // maille status reports a full quota
}

// add stores a message unless it is known, and drops those of the earlier ones that no longer fit.
func (s *Service) add(room string, m *meetpb.ChatMessage, earlier []copied) error {
	table, prefix, err := s.tableFor(room)
	if err != nil || slices.ContainsFunc(earlier, func(old copied) bool { return old.is(m.Identity, m.Id) }) {
		return err
	}
	for _, row := range allDisplaced(m, earlier) {
		row.table.Unshare(row.ID)
	}
	return table.Share(prefix+m.Identity+"/"+m.Id, m)
}

// withinLimits omits the messages that a node has restored although others had displaced them.
func withinLimits(rows []copied) []copied {
	newest := slices.IndexFunc(rows, func(row copied) bool { return !row.Value.Deleted })
	if newest < 0 {
		return rows
	}
	excess := allDisplaced(rows[newest].Value, rows[newest+1:])
	return slices.DeleteFunc(rows, func(row copied) bool { return slices.Contains(excess, row) })
}

// allDisplaced spares the marks of deletions, without which a node that was down would bring their messages back.
func allDisplaced(next *meetpb.ChatMessage, earlier []copied) (out []copied) {
	earlier = slices.DeleteFunc(slices.Clone(earlier), func(row copied) bool { return row.Value.Deleted })
	for i := displaced(next, earlier); i >= 0; i = displaced(next, earlier) {
		out = append(out, earlier[i])
		earlier = slices.Delete(earlier, i, i+1)
	}
	return out
}

// displaced returns the index of the message that must make room for a new one, or -1. It is the oldest of the person
// who exceeds their fairShare the most, so that nobody can erase what the others wrote. Otherwise it is the oldest.
func displaced(next *meetpb.ChatMessage, earlier []copied) int {
	size := sizeOf(next)
	for _, row := range earlier {
		size += sizeOf(row.Value)
	}
	if size <= sizeLimit && len(earlier) < messageLimit {
		return -1
	}
	shareOf := func(m *meetpb.ChatMessage) float64 {
		if size > sizeLimit {
			return float64(sizeOf(m)) / sizeLimit
		}
		return 1.0 / messageLimit
	}
	shares, largest, oldest := map[string]float64{personOf(next.Identity): shareOf(next)}, fairShare, len(earlier)-1
	for i, row := range earlier {
		author := personOf(row.Value.Identity)
		shares[author] += shareOf(row.Value)
		if shares[author] > largest {
			largest, oldest = shares[author], i
		}
	}
	return oldest
}

func sizeOf(m *meetpb.ChatMessage) int { return len(m.Text) + len(m.File) }

// personOf is the same for the identities of all tabs of a person.
func personOf(identity string) string {
	if a := credentials.ParseAttendee(identity); a != "" {
		return a.Person()
	}
	return identity
}
