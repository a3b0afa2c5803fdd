package groups

import (
	"context"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/meet/directory"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

func helpKey(m *meetpb.Meeting, group string) string { return directory.RoundKey(m, "help/"+group) }

func (s *Service) needsHelp(m *meetpb.Meeting, group string) bool {
	_, ok := s.notes.Get(helpKey(m, group))
	return ok
}

// setHelp starts or ends a group's call for a host. The hosts' pages poll for it.
func (s *Service) setHelp(ctx context.Context, m *meetpb.Meeting, group string, on bool) error {
	if !on {
		s.notes.Unshare(helpKey(m, group))
	} else if err := s.notes.Share(helpKey(m, group), new(wrapperspb.StringValue)); err != nil {
		return err
	}
	rooms := []string{directory.GroupRoom(m.Id, group)}
	_ = s.rooms.Send(ctx, rooms, livekit.GroupsTopic, announcement{}) // see announceChange
	return nil
}

// Helpline is the groups' part of sip.Meetings.
type Helpline struct{ s *Service }

// Helpline returns what phone calls use.
func (s *Service) Helpline() Helpline { return Helpline{s} }

// IsGroup implements sip.Meetings.
func (Helpline) IsGroup(room string) bool { return directory.GroupOf(room) != "" }

// CallHost implements sip.Meetings.
func (h Helpline) CallHost(ctx context.Context, room string) error {
	id, _ := directory.MeetingID(room)
	m := h.s.api.Directory.Get(id)
	if m == nil || !h.IsGroup(room) {
		return errClosed
	}
	return h.s.setHelp(ctx, m, directory.GroupOf(room), true)
}
