package rights

import (
	"slices"
	"time"

	meetpb "maille/proto/meet"
)

// OpenGroups returns the groups that are open now, or nil. Their timer is only a time, so no node has to run it. A
// webinar closes them, because its audience could neither speak nor be seen there.
func (c Controls) OpenGroups(now time.Time) *meetpb.Groups {
	g := c.Groups
	if g == nil || !c.IsCurrent(g.Round, g.OpenedMs) {
		return nil
	}
	timeIsUp := g.EndsMs != 0 && now.UnixMilli() >= g.EndsMs
	if timeIsUp || c.InForce(c.Webinar) || c.Webinar.GetMadeMs() > g.OpenedMs {
		return nil
	}
	return g
}

// IsCurrent reports whether something that started in a round, at a Unix time in milliseconds, belongs to the meeting
// that is running, and not to an earlier one on the same link.
func (c Controls) IsCurrent(round uint32, ms int64) bool {
	return round == c.Meeting.Round && ms > c.FinishedMs
}

// Group returns the ID of the group in which a person belongs now, or "" for the main room.
func (c Controls) Group(s Standing, now time.Time) string {
	open := c.OpenGroups(now)
	if open == nil {
		return ""
	}
	id := open.Members[s.Attendee.Person()]
	if s.Assignment.GetMadeMs() > open.OpenedMs {
		id = s.Assignment.Group
	}
	if !HasGroup(open, id) {
		return ""
	}
	return id
}

// HasGroup reports whether one of the groups has an ID.
func HasGroup(groups *meetpb.Groups, id string) bool {
	return slices.ContainsFunc(groups.GetGroups(), func(g *meetpb.Group) bool { return g.Id == id })
}

// MayChooseGroup reports whether a person may move between the open groups and the main room.
func (c Controls) MayChooseGroup(s Standing) bool {
	return c.Groups.GetChoose() || c.Role(s).Moderates()
}
