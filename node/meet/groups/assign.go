package groups

import (
	"cmp"
	"maps"
	"slices"

	"maille/node/meet/credentials"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

// destination reads the group that a request names, which is "" for the main room.
func (s *Service) destination(c *webapi.Call) (string, error) {
	var q struct{ Group string }
	if err := c.Decode(&q); err != nil {
		return "", err
	}
	open := c.Controls.OpenGroups(s.api.Now())
	if open == nil || q.Group != "" && !rights.HasGroup(open, q.Group) {
		return "", errClosed
	}
	c.Setting = q.Group
	return q.Group, nil
}

func (s *Service) assign(c *webapi.Call) (any, error) {
	o, err := c.Order()
	group, groupErr := s.destination(c)
	if err = cmp.Or(err, groupErr); err != nil {
		return nil, err
	}
	a, err := parseAttendee(o.Identity)
	if err != nil {
		return nil, err
	}
	who := s.api.Decisions.Standing(c.Meeting, a)
	if err := s.send(c, who, group, true); err != nil {
		return nil, err
	}
	if c.Controls.Group(who, s.api.Now()) == "" && s.needsHelp(c.Controls, "") { // a latecomer has asked for this
		return nil, s.setHelp(c.Ctx, c.Controls, "", false)
	}
	return nil, nil
}

// choose moves the caller. A host's visit answers the room's call for help.
func (s *Service) choose(c *webapi.Call) (any, error) {
	group, err := s.destination(c)
	if err != nil {
		return nil, err
	}
	if !c.Controls.MayEnterGroup(c.Standing, group, s.api.Now()) {
		return nil, errAssigned
	}
	if err := s.send(c, c.Standing, group, false); err != nil {
		return nil, err
	}
	if c.Role().Moderates() && s.needsHelp(c.Controls, group) {
		return nil, s.setHelp(c.Ctx, c.Controls, group, false)
	}
	return nil, nil
}

// send assigns a person and their followers. The person is last, so that a retry after a failure moves all of them.
func (s *Service) send(c *webapi.Call, who rights.Standing, group string, byHost bool) error {
	home := group
	if !byHost && (group == "" || c.Role().Moderates()) {
		home = c.Controls.HomeGroup(who)
	}
	others := s.partyOf(c, who)
	if !byHost {
		others = s.withoutAbsent(c, others)
	}
	now := s.api.Now()
	movers := append(c.Controls.Followers(who, others, byHost, now), who)
	var invited []rights.Attendee
	if group != "" {
		companions := s.companions(c)
		if !byHost { // they need not confirm their own choice
			delete(companions, who.Attendee.Person())
		}
		invited = c.Controls.ToInvite(movers, companions, now)
	}
	invitationChanged := false
	for _, mover := range movers {
		d := &meetpb.Decision{Group: group, Home: home}
		if slices.Contains(invited, mover.Attendee) {
			d.Group, d.Invited = "", group
		}
		if err := s.api.Decisions.Assign(c.Ctx, c.Controls, mover.Attendee, d); err != nil {
			return err
		}
		invitationChanged = invitationChanged || d.Group == "" && d.Invited != c.Controls.Invitation(mover, now)
	}
	if invitationChanged { // no move makes their pages read the groups
		s.announceChange(c)
	}
	return nil
}

// partyOf returns the others who stay together with a person.
func (s *Service) partyOf(c *webapi.Call, who rights.Standing) (others []rights.Standing) {
	parties := c.Controls.Groups.GetParties()
	own := parties[who.Attendee.Person()]
	for _, id := range slices.Sorted(maps.Keys(parties)) {
		if parties[id] == own && id != who.Attendee.Person() {
			others = append(others, s.standingOf(c, id))
		}
	}
	return others
}

// withoutAbsent leaves out those who have left the meeting, so that no interpreter stays behind for them.
func (s *Service) withoutAbsent(c *webapi.Call, party []rights.Standing) []rights.Standing {
	if len(party) < 2 {
		return party
	}
	seated, err := s.rooms.Seated(c.Ctx, s.api.RoomsOf(c.Meeting.Id)...)
	present := make(map[string]bool)
	for _, p := range seated {
		seat, _ := credentials.SeatOf(p.Attributes)
		present[seat.Attendee.Person()] = true
	}
	return slices.DeleteFunc(party, func(other rights.Standing) bool {
		return err == nil && !present[other.Attendee.Person()] && !c.Controls.InForce(other.Interpreter)
	})
}

// standingOf finds a person of whom only the pseudonym is stored. Hosts appoint an interpreter under its kind too.
func (s *Service) standingOf(c *webapi.Call, person string) rights.Standing {
	asGuest := s.api.Decisions.Standing(c.Meeting, attendeeOf(rights.Guest, person))
	if asGuest.Interpreter != nil {
		return asGuest
	}
	return s.api.Decisions.Standing(c.Meeting, attendeeOf(rights.User, person))
}

func attendeeOf(kind rights.Role, person string) rights.Attendee {
	return rights.Attendee(string(kind) + "-" + person)
}
