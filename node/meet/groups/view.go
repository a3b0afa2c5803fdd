package groups

import (
	"cmp"
	"maps"
	"slices"

	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
)

// view is the response to GET /groups. Only hosts and co-hosts learn who is in another room.
type view struct {
	// Groups is empty while none are open.
	Groups []groupView `json:"groups"`
	// Own is the ID of the caller's group, or "" for the main room.
	Own       string `json:"own"`
	MayChoose bool   `json:"may_choose"`
	// Invited is the group that the caller is asked to join, because they are a companion.
	Invited string `json:"invited,omitempty"`
	// Sidelined is true while the caller receives nothing from the main room.
	Sidelined bool `json:"sidelined,omitempty"`
	// Home is the group to which the caller can return from the main room, if MayReturn is true.
	Home      string `json:"home,omitempty"`
	MayReturn bool   `json:"may_return,omitempty"`
	// Help is true while the main room calls for a host.
	Help bool `json:"help,omitempty"`
	// LeftMs is the time until the groups end, or 0 without a timer. Unlike a date, it needs no correct clock.
	LeftMs int64 `json:"left_ms"`

	Latecomers []string     `json:"latecomers,omitempty"`
	People     []personView `json:"people,omitempty"`
	// Incomplete is true if a room has not listed its participants.
	Incomplete bool      `json:"incomplete,omitempty"`
	Plan       *planView `json:"plan,omitempty"`
	// Previous has the groups that were closed last, as they ended.
	Previous *planView `json:"previous,omitempty"`
}

type groupView struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	Help bool   `json:"help,omitempty"`
}

type personView struct {
	// ID is empty for a participant who cannot be moved.
	ID   rights.Attendee `json:"id"`
	Name string          `json:"name"`
	Role rights.Role     `json:"role"`
	// In is the group in which the person is. Stays says why they are not moved to another.
	In          string `json:"in"`
	Stays       string `json:"stays,omitempty"`
	Interpreter bool   `json:"interpreter,omitempty"`
	Sidelined   bool   `json:"sidelined,omitempty"`
	// Party is the same number for an interpreter and those who stay with them.
	Party uint32 `json:"party,omitempty"`
}

// show lists people only with the parameter "people", because that asks every room.
func (s *Service) show(c *webapi.Call) (any, error) {
	now, moderates := s.api.Now(), c.Role().Moderates()
	open := c.Controls.OpenGroups(now)
	v := &view{Groups: []groupView{}, Own: directory.GroupOf(c.Here), MayChoose: c.Controls.MayChooseGroup(c.Standing)}
	for _, g := range open.GetGroups() {
		help := (moderates || g.Id == v.Own) && s.needsHelp(c.Controls, g.Id)
		v.Groups = append(v.Groups, groupView{g.Id, g.Name, help})
	}
	if open.GetEndsMs() != 0 {
		v.LeftMs = open.EndsMs - now.UnixMilli()
	}
	if open != nil {
		v.Home, v.MayReturn = c.Controls.HomeGroup(c.Standing), open.MayReturn
		v.Invited, v.Sidelined = c.Controls.Invitation(c.Standing, now), c.Controls.IsSidelined(c.Standing, now)
		v.Help = (moderates || v.Own == "") && s.needsHelp(c.Controls, "")
	}
	if moderates && open != nil && v.Own != "" {
		if err := s.api.Limits.Action(c); err != nil {
			return nil, err
		}
		v.Latecomers = s.latecomers(c, open)
	}
	if !moderates || !c.R.URL.Query().Has("people") {
		return v, nil
	}
	if err := s.api.Limits.Action(c); err != nil {
		return nil, err
	}
	all, err := s.rooms.All(c.Ctx, s.api.RoomsOf(c.Meeting.Id)...)
	v.People, v.Incomplete, v.Plan = s.describe(c, all), err != nil, s.planFor(c)
	if open == nil {
		v.Previous = s.previous(c, v.People)
	}
	return v, nil
}

// describe lists each person once for each room that they are in, by name.
func (s *Service) describe(c *webapi.Call, all []webapi.Occupant) (people []personView) {
	for _, p := range all {
		if p.Permission.GetHidden() {
			continue
		}
		person := personView{Name: p.Name, In: directory.GroupOf(p.Room), Stays: stayAdded}
		if seat, seated := credentials.SeatOf(p.Attributes); seated {
			standing := s.api.Decisions.Standing(c.Meeting, seat.Attendee)
			person.ID, person.Role, person.Stays = seat.Attendee, c.Controls.Role(standing), ""
			person.Sidelined = c.Controls.IsSidelined(standing, s.api.Now())
			person.Interpreter = c.Controls.InForce(standing.Interpreter)
			person.Party = c.Controls.OpenGroups(s.api.Now()).GetParties()[seat.Attendee.Person()]
			switch {
			case s.api.RoomOf(c.Controls, standing) != p.Room:
				note, _ := s.notes.Get(stayKey(c.Meeting, p.Sid))
				person.Stays = note.GetValue()
			case c.Controls.Group(standing, s.api.Now()) != person.In:
				person.Stays = stayFull
			case c.Controls.Invitation(standing, s.api.Now()) != "":
				person.Stays = stayCompanion
			}
		}
		people = append(people, person)
	}
	slices.SortFunc(people, func(a, b personView) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID), cmp.Compare(a.In, b.In))
	})
	return slices.Compact(people)
}

// previous returns nil unless groups were opened in the last day. It also has the first members who are not present,
// because they may be on their way back. Each party is together again.
func (s *Service) previous(c *webapi.Call, present []personView) *planView {
	last := c.Controls.Groups
	if last == nil || last.Round != c.Meeting.Round {
		return nil
	}
	members, parties := make(map[string][]plannedMember), make(map[uint32][]rights.Attendee)
	people := make(map[string]personView)
	for _, first := range []map[string]string{last.Members, last.Invited} {
		for person := range first {
			people[person] = personView{ID: attendeeOf(rights.User, person)}
		}
	}
	for _, p := range present {
		if p.ID != "" {
			people[p.ID.Person()] = p
		}
	}
	homeOf := func(p personView) string { return c.Controls.HomeGroup(s.api.Decisions.Standing(c.Meeting, p.ID)) }
	persons, served := slices.Sorted(maps.Keys(people)), make(map[uint32]string) // the group of each party
	for _, person := range persons {
		if party := last.Parties[person]; party != 0 && !people[person].Interpreter && served[party] == "" {
			served[party] = homeOf(people[person])
		}
	}
	for _, person := range persons {
		p := people[person]
		group, inParty := served[last.Parties[person]]
		if !inParty {
			group = homeOf(p)
		}
		members[group] = append(members[group], plannedMember{ID: p.ID, Name: p.Name})
		if party := last.Parties[person]; party != 0 {
			parties[party] = append(parties[party], p.ID)
		}
	}
	v := &planView{Choose: last.Choose, MayReturn: last.MayReturn, Minutes: last.Minutes}
	for _, g := range last.Groups {
		v.Groups = append(v.Groups, plannedGroup{g.Name, append([]plannedMember{}, members[g.Id]...)})
	}
	for _, party := range slices.Sorted(maps.Keys(parties)) {
		v.Parties = append(v.Parties, parties[party])
	}
	return v
}
