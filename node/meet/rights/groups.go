package rights

import (
	"cmp"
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

// Invitation returns the ID of the group that a person is asked to join, or "". Until they accept, Group is "".
func (c Controls) Invitation(s Standing, now time.Time) string {
	open := c.OpenGroups(now)
	id := open.GetInvited()[s.Attendee.Person()]
	if s.Assignment.GetMadeMs() > open.GetOpenedMs() {
		id = s.Assignment.Invited
	}
	if !HasGroup(open, id) {
		return ""
	}
	return id
}

// ToInvite returns those who are invited instead of moved, when members of one party are sent to a group: the
// companions in the main room, and the interpreters there if everyone who needs them is invited. companions is keyed
// by Attendee.Person.
func (c Controls) ToInvite(movers []Standing, companions map[string]bool, now time.Time) (invited []Attendee) {
	sitsAtTable := func(s Standing) bool { return companions[s.Attendee.Person()] && c.Group(s, now) == "" }
	served := slices.DeleteFunc(slices.Clone(movers), func(s Standing) bool { return c.InForce(s.Interpreter) })
	allStay := len(served) > 0 && !slices.ContainsFunc(served, func(s Standing) bool { return !sitsAtTable(s) })
	for _, s := range movers {
		if sitsAtTable(s) || allStay && c.Group(s, now) == "" {
			invited = append(invited, s.Attendee)
		}
	}
	return invited
}

// HasGroup reports whether one of the groups has an ID.
func HasGroup(groups *meetpb.Groups, id string) bool {
	return slices.ContainsFunc(groups.GetGroups(), func(g *meetpb.Group) bool { return g.Id == id })
}

// HomeGroup returns the ID of a person's group among those that were opened last, or "". Unlike Group, it stays the
// same while they visit the main room, or a host any room, and after the groups have closed.
func (c Controls) HomeGroup(s Standing) string {
	switch {
	case s.Assignment.GetMadeMs() <= c.Groups.GetOpenedMs():
		return cmp.Or(c.Groups.GetMembers()[s.Attendee.Person()], c.Groups.GetInvited()[s.Attendee.Person()])
	case c.Role(s).Moderates():
		return s.Assignment.Home
	}
	return cmp.Or(s.Assignment.Home, s.Assignment.Group)
}

// MayChooseGroup reports whether a person may move between the open groups and the main room.
func (c Controls) MayChooseGroup(s Standing) bool {
	return c.Groups.GetChoose() || c.Role(s).Moderates()
}

// MayEnterGroup reports whether a person may go to one group by themselves, or to the main room for "". They may
// always accept an invitation, and retry that request.
func (c Controls) MayEnterGroup(s Standing, id string, now time.Time) bool {
	accepts := id != "" && (id == c.Invitation(s, now) || id == c.Group(s, now))
	return accepts || c.MayChooseGroup(s) || c.Groups.GetMayReturn() && (id == "" || id == c.HomeGroup(s))
}

// Followers returns those of a party who go along when one of them changes rooms. A host moves the whole party. If
// someone goes by themselves, the interpreters follow unless another member of the party still needs them where they
// are.
func (c Controls) Followers(mover Standing, others []Standing, byHost bool, now time.Time) (along []Standing) {
	for _, other := range others {
		needsThem := func(s Standing) bool {
			return !c.InForce(s.Interpreter) && c.Group(s, now) == c.Group(other, now)
		}
		follows := c.InForce(other.Interpreter) && !c.InForce(mover.Interpreter) &&
			!slices.ContainsFunc(others, needsThem)
		if byHost || follows {
			along = append(along, other)
		}
	}
	return along
}
