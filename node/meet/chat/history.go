package chat

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	"maille/node/room/disclosure"
	"maille/node/store"
	meetpb "maille/proto/meet"
)

// copied is a message with its place in the store.
type copied struct {
	store.Row[*meetpb.ChatMessage]
	table *messageTable
}

func (c copied) is(identity, id string) bool { return c.Value.Identity == identity && c.Value.Id == id }

// messages returns the newest first. A meeting has some in each table if its restriction has changed.
func (s *Service) messages(room string, m *meetpb.Meeting) (out []copied) {
	add := func(t *messageTable, prefix string) {
		for _, row := range t.List(prefix) {
			out = append(out, copied{row, t})
		}
	}
	add(s.inRooms, roundKey(room, m))
	if m != nil && directory.GroupOf(room) == "" {
		add(s.inMeetings, directory.RoundKey(m, ""))
	}
	slices.SortFunc(out, func(a, b copied) int { return cmp.Compare(b.Value.SentMs, a.Value.SentMs) })
	return out
}

// list returns the messages that the caller may read, oldest first, and those of them that a host has deleted.
func (s *Service) list(c *webapi.Call) (any, error) {
	if s.restoring(c.Here) {
		return nil, webapi.ErrUnavailable
	}
	m := s.meetingOf(c.Here)
	stays, err := s.staysOf(c, m)
	if err != nil {
		return nil, err
	}
	if c.Meeting == nil && len(stays) > 0 && s.api.Allows(c.Here, s.opts.Config.Region) {
		s.markRoom(c.Here)
	}
	if len(stays) > 0 {
		s.archive.touch(c.Here) // a page asks when it has joined, so this saves its running stay
	}
	messages, deleted := []*meetpb.ChatMessage{}, []deletion{}
	// The entries of an earlier room may not have been swept yet.
	openedMs := s.opts.Raft.State().Room(c.Here).GetCreatedMs()
	stays = slices.DeleteFunc(stays, func(stay *meetpb.Stay) bool { return stay.LeftMs < openedMs })
	reader := disclosure.Recipient{
		Admitted:  c.Controls.ChatPeriods(c.Standing, stays),
		Sidelined: c.Controls.SidelinedPeriods(c.Standing, s.api.Now()),
	}
	for _, row := range slices.Backward(withinLimits(s.messages(c.Here, m))) {
		unswept := row.table == s.inRooms && row.Value.SentMs < openedMs
		item := disclosure.Item{Kind: disclosure.Message, Made: time.UnixMilli(row.Value.SentMs)}
		switch {
		case unswept || !disclosure.Allows(reader, item):
		case row.Value.Deleted:
			deleted = append(deleted, deletion{row.Value.Id, row.Value.Identity})
		default:
			messages = append(messages, row.Value)
		}
	}
	return map[string]any{"messages": messages, "deleted": deleted}, nil
}

func (s *Service) markRoom(room string) {
	if _, marked := s.pages.Get(roomKey(room)); !marked {
		_ = s.pages.Share(roomKey(room), new(emptypb.Empty)) // maille status reports a full quota
	}
}

// tableFor returns the table and the prefix of the key for a new copy of a message.
func (s *Service) tableFor(room string) (_ *messageTable, prefix string, _ error) {
	if !s.api.Allows(room, s.opts.Config.Region) {
		return nil, "", webapi.ErrRestricted
	}
	m := s.meetingOf(room)
	if m != nil && directory.GroupOf(room) == "" && !s.api.Restricted(room) {
		return s.inMeetings, directory.RoundKey(m, ""), nil
	}
	s.markRoom(room)
	return s.inRooms, roundKey(room, m), nil
}
