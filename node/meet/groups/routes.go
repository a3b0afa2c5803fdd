package groups

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"time"

	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// openingSize is the number of letters that tell the rooms of these groups from those of earlier ones.
const openingSize = 6

// announcement is empty unless a host has written to all groups.
type announcement struct {
	// ID tells two messages with the same text apart.
	ID   string `json:"id,omitempty"`
	From string `json:"from,omitempty"`
	Text string `json:"text,omitempty"`
}

func groupID(opening string, number int) string { return fmt.Sprintf("%s-%d", opening, number) }

// forSameGroups refuses a request that was meant for earlier groups. Its optional field "opening" has the ID of any
// group that the caller saw.
func forSameGroups(h webapi.Handler) webapi.Handler {
	return func(c *webapi.Call) (any, error) {
		var q struct{ Opening string }
		if err := c.Decode(&q); err != nil {
			return nil, err
		}
		if q.Opening != "" && !rights.HasGroup(c.Controls.Groups, q.Opening) {
			return nil, errClosed
		}
		return h(c)
	}
}

func (s *Service) open(c *webapi.Call) (any, error) {
	q, groups, err := readLayout(c)
	if err != nil || len(groups.Groups) == 0 {
		return nil, cmp.Or(err, webapi.Invalid("name at least one group"))
	}
	opening := directory.Derive(c.Meeting, "groups", cmp.Or(q.Nonce, rand.Text()))[:openingSize]
	groups.Members, groups.Regions = make(map[string]string), s.api.RegionsOf(c.Room)
	for i, g := range groups.Groups {
		g.Id = groupID(opening, i+1)
		for _, member := range q.Groups[i].Members {
			a, err := parseAttendee(member)
			if err != nil {
				return nil, err
			}
			groups.Members[a.Person()] = g.Id
		}
	}
	groups.Parties, err = parseParties(q.Parties)
	if err != nil {
		return nil, err
	}
	switch running := c.Controls.OpenGroups(s.api.Now()); {
	case rights.HasGroup(running, groups.Groups[0].Id): // a retry
		return nil, s.update(c, running)
	case running != nil:
		return nil, errOpen
	case c.Controls.InForce(c.Controls.Webinar):
		return nil, errWebinar
	}
	s.inviteCompanions(c, groups)
	if err := s.api.Decisions.OpenGroups(c.Ctx, c.Controls, groups); err != nil {
		return nil, err
	}
	s.announceChange(c)
	return nil, nil
}

func parseParties(parties [][]string) (map[string]uint32, error) {
	numbers := make(map[string]uint32)
	for i, party := range parties {
		for _, id := range party {
			a, err := parseAttendee(id)
			if err != nil {
				return nil, err
			}
			numbers[a.Person()] = uint32(i + 1)
		}
	}
	if len(numbers) > partyLimit {
		return nil, webapi.Invalid("interpreters and those who stay with them can be %d participants", partyLimit)
	}
	return numbers, nil
}

// parseAttendee reads an ID from the hosts' list, or the identity of a browser.
func parseAttendee(id string) (rights.Attendee, error) {
	a := credentials.ParseAttendee(id)
	if a == "" {
		return "", webapi.Invalid("%.50q is not the ID of a participant", id)
	}
	return a, nil
}

// add opens one more group. The request names the new group's number, from 1, so a retry does not open a second one.
func (s *Service) add(c *webapi.Call) (any, error) {
	var q struct {
		Name   string
		Number int
	}
	if err := c.Decode(&q); err != nil {
		return nil, err
	}
	name, err := groupName(q.Name)
	groups := c.Controls.OpenGroups(s.api.Now())
	switch {
	case err != nil:
		return nil, err
	case groups == nil:
		return nil, errClosed
	case q.Number > groupLimit:
		return nil, errTooLarge
	case q.Number < 1 || q.Number > len(groups.Groups)+1:
		return nil, webapi.Invalid("the number of the next group is %d", len(groups.Groups)+1)
	case q.Number > len(groups.Groups):
		opening := groups.Groups[0].Id[:openingSize]
		groups.Groups = append(groups.Groups, &meetpb.Group{Id: groupID(opening, q.Number), Name: name})
	}
	return nil, s.update(c, groups)
}

// allowReturn lets participants go to the main room and back by themselves, or stops that.
func (s *Service) allowReturn(c *webapi.Call) (any, error) {
	_, on, err := c.Toggle()
	groups := c.Controls.OpenGroups(s.api.Now())
	if err != nil || groups == nil {
		return nil, cmp.Or[error](err, errClosed)
	}
	groups.MayReturn = on
	return nil, s.update(c, groups)
}

// setTimer makes the groups end in a number of seconds, or never for 0.
func (s *Service) setTimer(c *webapi.Call) (any, error) {
	var q struct{ Seconds uint32 }
	if err := c.Decode(&q); err != nil || q.Seconds > minutesLimit*60 {
		return nil, cmp.Or(err, webapi.Invalid("the timer can run for at most %d minutes", minutesLimit))
	}
	groups := c.Controls.OpenGroups(s.api.Now())
	if groups == nil {
		return nil, errClosed
	}
	groups.EndsMs = 0
	if q.Seconds != 0 {
		groups.EndsMs = s.api.Now().Add(time.Duration(q.Seconds) * time.Second).UnixMilli()
	}
	return nil, s.update(c, groups)
}

func (s *Service) close(c *webapi.Call) (any, error) {
	groups := c.Controls.Groups
	if groups == nil { // this node may be behind
		return nil, errClosed
	}
	// A second earlier, they are also over on a node whose clock is slightly behind.
	groups.EndsMs = s.api.Now().Add(-time.Second).UnixMilli()
	return nil, s.update(c, groups)
}

func (s *Service) update(c *webapi.Call, groups *meetpb.Groups) error {
	if err := s.api.Decisions.KeepGroups(c.Ctx, c.Meeting, groups); err != nil {
		return err
	}
	s.announceChange(c)
	return nil
}

// announceChange cannot fail, because pages also read the groups regularly.
func (s *Service) announceChange(c *webapi.Call) {
	_ = s.rooms.Send(c.Ctx, s.api.RoomsOf(c.Meeting.Id), livekit.GroupsTopic, announcement{})
}

// sendMessage stores nothing, so the text stays within the meeting's regions. A retry has the same nonce and so the
// same ID, which pages show only once.
func (s *Service) sendMessage(c *webapi.Call) (any, error) {
	var q struct{ Text, Nonce string }
	if err := c.Decode(&q); err != nil {
		return nil, err
	}
	text, err := webapi.CleanText("message", q.Text, messageLimit)
	switch {
	case err != nil || text == "":
		return nil, cmp.Or(err, webapi.Invalid("the message is empty"))
	case c.Controls.OpenGroups(s.api.Now()) == nil:
		return nil, errClosed
	}
	id := directory.Derive(c.Meeting, "message to groups", cmp.Or(q.Nonce, rand.Text())+"\n"+text)
	message := announcement{ID: id, From: c.Pass.Name, Text: text}
	return nil, s.rooms.Send(c.Ctx, s.api.RoomsOf(c.Meeting.Id), livekit.GroupsTopic, message)
}
