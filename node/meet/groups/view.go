package groups

import (
	"cmp"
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
	// LeftMs is the time until the groups end, or 0 without a timer. Unlike a date, it needs no correct clock.
	LeftMs int64 `json:"left_ms"`

	People []personView `json:"people,omitempty"`
	// Incomplete is true if a room has not listed its participants.
	Incomplete bool      `json:"incomplete,omitempty"`
	Plan       *planView `json:"plan,omitempty"`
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
	In    string `json:"in"`
	Stays string `json:"stays,omitempty"`
}

// show lists people only with the parameter "people", because that asks every room.
func (s *Service) show(c *webapi.Call) (any, error) {
	now, moderates := s.api.Now(), c.Role().Moderates()
	open := c.Controls.OpenGroups(now)
	v := &view{Groups: []groupView{}, Own: directory.GroupOf(c.Here), MayChoose: c.Controls.MayChooseGroup(c.Standing)}
	for _, g := range open.GetGroups() {
		help := (moderates || g.Id == v.Own) && s.needsHelp(c.Meeting, g.Id)
		v.Groups = append(v.Groups, groupView{g.Id, g.Name, help})
	}
	if open.GetEndsMs() != 0 {
		v.LeftMs = open.EndsMs - now.UnixMilli()
	}
	if !moderates || !c.R.URL.Query().Has("people") {
		return v, nil
	}
	if err := s.api.Limits.Action(c); err != nil {
		return nil, err
	}
	all, err := s.rooms.All(c.Ctx, s.api.RoomsOf(c.Meeting.Id)...)
	v.People, v.Incomplete, v.Plan = s.describe(c, all), err != nil, s.planFor(c)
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
			switch {
			case s.api.RoomOf(c.Controls, standing) != p.Room:
				note, _ := s.notes.Get(stayKey(c.Meeting, p.Sid))
				person.Stays = note.GetValue()
			case c.Controls.Group(standing, s.api.Now()) != person.In:
				person.Stays = stayFull
			}
		}
		people = append(people, person)
	}
	slices.SortFunc(people, func(a, b personView) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID), cmp.Compare(a.In, b.In))
	})
	return slices.Compact(people)
}
