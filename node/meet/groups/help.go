package groups

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// helpKey has the time of the opening, so that a call from the main room ends with the groups. A group's own ID does
// that too.
func helpKey(c rights.Controls, group string) string {
	return directory.RoundKey(c.Meeting, "help/"+cmp.Or(group, fmt.Sprint(c.Groups.GetOpenedMs())))
}

func (s *Service) needsHelp(c rights.Controls, group string) bool {
	_, ok := s.notes.Get(helpKey(c, group))
	return ok
}

func (s *Service) askForHelp(c *webapi.Call) (any, error) {
	_, on, err := c.Toggle()
	if err != nil || c.Controls.OpenGroups(s.api.Now()) == nil {
		return nil, cmp.Or[error](err, errClosed)
	}
	return nil, s.setHelp(c.Ctx, c.Controls, directory.GroupOf(c.Here), on)
}

// setHelp starts or ends the call for a host from a group, or from the main room for "". The hosts' pages poll for it.
func (s *Service) setHelp(ctx context.Context, c rights.Controls, group string, on bool) error {
	if !on {
		s.notes.Unshare(helpKey(c, group))
	} else if err := s.notes.Share(helpKey(c, group), new(wrapperspb.StringValue)); err != nil {
		return err
	}
	room := directory.RoomName(c.Meeting.Id)
	if group != "" {
		room = directory.GroupRoom(c.Meeting.Id, group)
	}
	_ = s.rooms.Send(ctx, []string{room}, livekit.GroupsTopic, announcement{}) // see announceChange
	return nil
}

// latecomers names those who have arrived since the groups opened, and wait in a main room that has no host. It lists
// only that room, because the hosts' pages poll for it.
func (s *Service) latecomers(c *webapi.Call, open *meetpb.Groups) (names []string) {
	seated, _ := s.rooms.Seated(c.Ctx, c.Room) // the next poll asks again
	if slices.ContainsFunc(seated, webapi.Occupant.Moderates) {
		return nil
	}
	for _, p := range seated {
		seat, _ := credentials.SeatOf(p.Attributes)
		standing := s.api.Decisions.Standing(c.Meeting, seat.Attendee)
		placed := standing.Assignment.GetMadeMs() > open.OpenedMs || c.Controls.HomeGroup(standing) != ""
		if p.JoinedAtMs > open.OpenedMs && !placed {
			names = append(names, p.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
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
	return h.s.setHelp(ctx, h.s.api.Decisions.Controls(m), directory.GroupOf(room), true)
}
