package chat

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	"maille/node/store"
	meetpb "maille/proto/meet"
)

const (
	// A room keeps its newest messageLimit messages, up to sizeLimit bytes of text.
	messageLimit = 200
	sizeLimit    = 64 << 10
	// messageIDLimit fits a UUID, in bytes.
	messageIDLimit = 40
)

// copied is a message with its place in the store.
type copied struct {
	store.Row[*meetpb.ChatMessage]
	table *messageTable
}

// messages returns the newest first. A meeting has some in each table if its restriction has changed.
func (s *Service) messages(room string, m *meetpb.Meeting) (out []copied) {
	add := func(t *messageTable, prefix string) {
		for _, row := range t.List(prefix) {
			out = append(out, copied{row, t})
		}
	}
	add(s.inRooms, roundKey(room, m))
	if m != nil {
		add(s.inMeetings, directory.RoundKey(m, ""))
	}
	slices.SortFunc(out, func(a, b copied) int { return cmp.Compare(b.Value.SentMs, a.Value.SentMs) })
	return out
}

// keep takes the sender's name from the room, so that only a participant who may chat can add a message.
func (s *Service) keep(c *webapi.Call) (any, error) {
	var q struct {
		ID, Text, Follows string
		AgeMs             uint32 `json:"age_ms"` // since the room carried it, which decides who may read it
	}
	if err := c.Decode(&q); err != nil || q.ID == "" || max(len(q.ID), len(q.Follows)) > messageIDLimit {
		return nil, cmp.Or(err, webapi.Invalid("a message needs an ID of at most %d bytes", messageIDLimit))
	}
	table, key, err := s.tableFor(c)
	if err != nil {
		return nil, err
	}
	p, err := s.rooms.Get(c.Ctx, c.Room, c.Identity)
	if err != nil {
		return nil, err
	}
	if !p.Permission.GetCanPublishData() {
		return nil, webapi.ErrForbidden
	}
	key += p.Identity + "/" + q.ID
	if _, repeated := table.Get(key); repeated {
		return nil, nil
	}
	size, earlier := len(q.Text), s.messages(c.Room, s.meetingOf(c.Room))
	for i, old := range earlier {
		size += len(old.Value.Text)
		if i+1 >= messageLimit || size > sizeLimit {
			old.table.Unshare(old.ID)
		}
	}
	carriedMs := max(s.api.Now().UnixMilli()-int64(q.AgeMs), c.Controls.FinishedMs+1)
	return nil, table.Share(key, &meetpb.ChatMessage{
		Id: q.ID, Identity: p.Identity, Name: p.Name, Role: string(c.Role()), Text: q.Text,
		Follows: q.Follows, SentMs: sentAt(q.ID, q.Follows, earlier, carriedMs),
	})
}

// sentAt dates a message before any answer whose copy has overtaken it, but after the message that it follows.
func sentAt(id, follows string, others []copied, carriedMs int64) int64 {
	earliest, latest := int64(0), carriedMs
	for _, row := range others {
		if m := row.Value; m.Id == follows {
			earliest = m.SentMs + 1
		} else if m.Follows == id {
			latest = min(latest, m.SentMs-1)
		}
	}
	return max(earliest, latest)
}

// list returns the messages that the caller may read, oldest first.
func (s *Service) list(c *webapi.Call) (any, error) {
	if err := s.api.Limits.Action(c); err != nil {
		return nil, err
	}
	m := s.meetingOf(c.Room)
	stays, err := s.staysOf(c, m)
	if err != nil && !c.Controls.InForce(c.Controls.Chat) { // a shared chat needs no stays
		return nil, err
	}
	if c.Meeting == nil && len(stays) > 0 && s.api.Allows(c.Room, s.api.Deps.Config.Region) {
		s.markRoom(c.Room)
	}
	messages, readable := []*meetpb.ChatMessage{}, c.Controls.Readable(c.Standing, stays)
	openedMs := s.api.Deps.Raft.State().Room(c.Room).GetCreatedMs()
	for _, row := range slices.Backward(s.messages(c.Room, m)) {
		unswept := row.table == s.inRooms && row.Value.SentMs < openedMs
		if !row.Value.Deleted && !unswept && readable(row.Value.SentMs) {
			messages = append(messages, row.Value)
		}
	}
	// The pages of v1.1.0 store "entered" and present it again, which proves nothing.
	return map[string]any{"messages": messages, "entered": ""}, nil
}

func (s *Service) markRoom(room string) {
	if _, marked := s.pages.Get(roomKey(room)); !marked {
		_ = s.pages.Share(roomKey(room), new(emptypb.Empty)) // maille status reports a full quota
	}
}

// tableFor returns the table and the prefix of the key for a new copy of a message.
func (s *Service) tableFor(c *webapi.Call) (_ *messageTable, prefix string, _ error) {
	if !s.api.Allows(c.Room, s.api.Deps.Config.Region) {
		return nil, "", webapi.ErrRestricted
	}
	m := s.meetingOf(c.Room)
	if m != nil && !s.api.Restricted(c.Room) {
		return s.inMeetings, directory.RoundKey(m, ""), nil
	}
	s.markRoom(c.Room)
	return s.inRooms, roundKey(c.Room, m), nil
}
