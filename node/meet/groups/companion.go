package groups

import (
	"cmp"

	"maille/node/api"
	"maille/node/meet/credentials"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// A companion sits in a meeting room, and their page has no audio. They are invited to a group instead of moved.
//
// The request that assigns them decides this, and stores the invitation as an assignment to the main room. The room in
// which a person belongs therefore never depends on the mode, and nobody can leave their group by turning the mode on.
// Nor does staying behind gain them anything; see rights.IsSidelined.

// withLimit is the longest identity that a room accepts, in bytes.
const withLimit = 256

// readChoice does not require that the named participant is present, because a page repeats its choice after an outage.
func readChoice(c *webapi.Call) (*meetpb.Decision, error) {
	var q struct{ With string }
	_, on, err := c.Toggle()
	switch err = cmp.Or(err, c.Decode(&q)); {
	case err != nil:
		return nil, err
	case !on:
		return new(meetpb.Decision), nil
	case len(q.With) > withLimit || q.With != webapi.OneLine(q.With) || q.With == c.Identity:
		return nil, webapi.Invalid("with must be empty, or the identity of another participant")
	}
	return &meetpb.Decision{On: true, With: q.With}, nil
}

// setCompanion changes the attribute last, because the page retries until that matches its choice.
func (s *Service) setCompanion(c *webapi.Call) (any, error) {
	choice, err := readChoice(c)
	if err != nil {
		return nil, err
	}
	if err := s.api.Decisions.SetCompanion(c.Ctx, c.Controls, c.Identity, choice); err != nil {
		return nil, err
	}
	if !choice.On {
		if err := s.followInvitation(c); err != nil {
			return nil, err
		}
	}
	value := credentials.CompanionValue(choice)
	p, err := s.rooms.Find(c.Ctx, s.api.RoomsFor(c), c.Identity)
	if err == nil && p.Attributes[livekit.CompanionAttribute] != value {
		_, err = api.UpdateParticipant.Call(c.Ctx, s.rooms.Call, &livekit.UpdateParticipantRequest{
			Room: p.Room, Identity: p.Identity, Attributes: map[string]string{livekit.CompanionAttribute: value},
		})
	}
	return nil, webapi.UnlessGone(err) // the caller's next join applies the choice
}

// followInvitation moves the caller to the group to which they are invited, unless they are still a companion.
func (s *Service) followInvitation(c *webapi.Call) error {
	who := s.api.Decisions.Standing(c.Meeting, c.Pass.Attendee) // a host may have assigned them during the commit
	group := c.Controls.Invitation(who, s.api.Now())
	if group == "" {
		return nil
	}
	if companions := s.companions(c); companions[who.Attendee.Person()] {
		return nil
	}
	return s.send(c, who, group, false)
}

// companions returns the participants who have said that they sit in the meeting room, keyed by Attendee.Person.
func (s *Service) companions(c *webapi.Call) map[string]bool {
	tabs := s.api.Decisions.Companions(c.Controls)
	if len(tabs) == 0 {
		return nil
	}
	seated, err := s.rooms.Seated(c.Ctx, s.api.RoomsOf(c.Meeting.Id)...)
	if err != nil { // a needless question does less harm than a move
		return companionsAmong(tabs, nil)
	}
	var present []string
	for _, p := range seated {
		present = append(present, p.Identity)
	}
	return companionsAmong(tabs, present)
}

// companionsAmong returns the pseudonyms of the companions, given the identities of the tabs that have the mode on and
// of those that are present. A person's tabs move together, so one suffices. A tab that has left may be reloading, and
// counts unless the person is present with another.
func companionsAmong(tabs, present []string) map[string]bool {
	personOf := func(identity string) string { return credentials.ParseAttendee(identity).Person() }
	tabPresent, personPresent := make(map[string]bool), make(map[string]bool)
	for _, identity := range present {
		tabPresent[identity], personPresent[personOf(identity)] = true, true
	}
	companions := make(map[string]bool)
	for _, identity := range tabs {
		if tabPresent[identity] || !personPresent[personOf(identity)] {
			companions[personOf(identity)] = true
		}
	}
	return companions
}

// inviteCompanions changes groups before they open, so that companions are asked to join instead of being moved.
func (s *Service) inviteCompanions(c *webapi.Call, groups *meetpb.Groups) {
	companions, now := s.companions(c), s.api.Now()
	var invited []rights.Attendee
	parties := make(map[uint32][]rights.Standing)
	for person := range groups.Members {
		if party := groups.Parties[person]; party != 0 {
			parties[party] = append(parties[party], s.standingOf(c, person))
		} else if companions[person] {
			invited = append(invited, attendeeOf(rights.User, person))
		}
	}
	for _, party := range parties {
		invited = append(invited, c.Controls.ToInvite(party, companions, now)...)
	}
	groups.Invited = make(map[string]string)
	for _, a := range invited {
		groups.Invited[a.Person()] = groups.Members[a.Person()]
		delete(groups.Members, a.Person())
	}
}
