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
	From string `json:"from,omitempty"`
	Text string `json:"text,omitempty"`
}

func (s *Service) open(c *webapi.Call) (any, error) {
	q, groups, err := readLayout(c)
	if err != nil || len(groups.Groups) == 0 {
		return nil, cmp.Or(err, webapi.Invalid("name at least one group"))
	}
	opening := directory.Derive(c.Meeting, "groups", cmp.Or(q.Nonce, rand.Text()))[:openingSize]
	groups.Members, groups.Regions = make(map[string]string), s.api.RegionsOf(c.Room)
	for i, g := range groups.Groups {
		g.Id = fmt.Sprintf("%s-%d", opening, i+1)
		for _, member := range q.Groups[i].Members {
			a, err := parseAttendee(member)
			if err != nil {
				return nil, err
			}
			groups.Members[a.Person()] = g.Id
		}
	}
	switch running := c.Controls.OpenGroups(s.api.Now()); {
	case rights.HasGroup(running, groups.Groups[0].Id): // a retry
		return nil, s.update(c, running)
	case running != nil:
		return nil, errOpen
	case c.Controls.InForce(c.Controls.Webinar):
		return nil, errWebinar
	}
	if err := s.api.RequireUpgrade(c.Ctx); err != nil {
		return nil, err
	}
	if err := s.api.Decisions.OpenGroups(c.Ctx, c.Controls, groups); err != nil {
		return nil, err
	}
	s.announceChange(c)
	return nil, nil
}

// parseAttendee reads an ID from the hosts' list, or the identity of a browser.
func parseAttendee(id string) (rights.Attendee, error) {
	a := credentials.ParseAttendee(id)
	if a == "" {
		return "", webapi.Invalid("%.50q is not the ID of a participant", id)
	}
	return a, nil
}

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
	return nil, s.api.Decisions.Assign(c.Ctx, c.Controls, a, group)
}

// choose moves the caller. A host's visit answers the group's call for help.
func (s *Service) choose(c *webapi.Call) (any, error) {
	group, err := s.destination(c)
	if err != nil {
		return nil, err
	}
	if !c.Controls.MayChooseGroup(c.Standing) {
		return nil, errAssigned
	}
	if err := s.api.Decisions.Assign(c.Ctx, c.Controls, c.Pass.Attendee, group); err != nil {
		return nil, err
	}
	if c.Role().Moderates() && s.needsHelp(c.Meeting, group) {
		return nil, s.setHelp(c.Ctx, c.Meeting, group, false)
	}
	return nil, nil
}

func (s *Service) askForHelp(c *webapi.Call) (any, error) {
	_, on, err := c.Toggle()
	group := directory.GroupOf(c.Here)
	if err != nil || group == "" {
		return nil, cmp.Or[error](err, errClosed)
	}
	return nil, s.setHelp(c.Ctx, c.Meeting, group, on)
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
	groups.EndsMs, groups.Members = s.api.Now().Add(-time.Second).UnixMilli(), nil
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

// sendMessage stores nothing, so the text stays within the meeting's regions.
func (s *Service) sendMessage(c *webapi.Call) (any, error) {
	var q struct{ Text string }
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
	return nil, s.rooms.Send(c.Ctx, s.api.RoomsOf(c.Meeting.Id), livekit.GroupsTopic, announcement{c.Pass.Name, text})
}
