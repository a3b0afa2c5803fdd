package groups

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"

	"maille/node/meet/credentials"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

// layout is the body of a request that prepares or opens groups.
type layout struct {
	Groups []struct {
		Name string
		// Members has addresses in a plan, and attendees when the groups open.
		Members []string
	}
	Choose  bool
	Minutes uint32
	// Nonce makes a retry harmless. It is only used to open groups.
	Nonce string
}

// readLayout returns the request, and its groups without IDs and members.
func readLayout(c *webapi.Call) (q layout, _ *meetpb.Groups, _ error) {
	if err := c.Decode(&q); err != nil {
		return q, nil, err
	}
	members := 0
	for _, g := range q.Groups {
		members += len(g.Members)
	}
	if len(q.Groups) > groupLimit || members > memberLimit || q.Minutes > minutesLimit {
		return q, nil, webapi.Fail(http.StatusBadRequest, "groups_too_large", fmt.Sprintf(
			"the limits are %d groups, %d assigned participants and %d minutes", groupLimit, memberLimit, minutesLimit))
	}
	groups := &meetpb.Groups{Choose: q.Choose, Minutes: q.Minutes}
	for _, g := range q.Groups {
		name, err := webapi.CleanText("name", g.Name, webapi.NameLimit)
		if err != nil || name == "" {
			return q, nil, cmp.Or(err, webapi.Invalid("each group needs a name"))
		}
		groups.Groups = append(groups.Groups, &meetpb.Group{Name: name})
	}
	return q, groups, nil
}

// savePlan replaces the prepared groups. None delete the plan. It saves nothing if an address is unknown.
func (s *Service) savePlan(c *webapi.Call) (any, error) {
	q, plan, err := readLayout(c)
	if err = cmp.Or(err, s.api.Limits.Write(c.Meeting)); err != nil {
		return nil, err
	}
	unknown := []string{}
	for i, g := range plan.Groups {
		for _, address := range q.Groups[i].Members {
			if user := s.users.Holder(address); user != "" {
				g.Users = append(g.Users, user)
			} else {
				unknown = append(unknown, address)
			}
		}
	}
	switch {
	case len(unknown) > 0:
	case len(plan.Groups) == 0:
		err = s.plans.CommitDelete(c.Ctx, c.Meeting.Id)
	default:
		err = s.plans.CommitFor(c.Ctx, c.Meeting.Id, plan, s.planLife())
	}
	return map[string]any{"saved": len(unknown) == 0, "unknown": unknown}, err
}

func (s *Service) planLife() time.Duration {
	return time.Duration(s.api.Deps.Config.Meetings.ExpiryDays) * 24 * time.Hour
}

type planView struct {
	Groups  []plannedGroup `json:"groups"`
	Choose  bool           `json:"choose"`
	Minutes uint32         `json:"minutes"`
}

type plannedGroup struct {
	Name    string          `json:"name"`
	Members []plannedMember `json:"members"`
}

type plannedMember struct {
	ID   rights.Attendee `json:"id"`
	Name string          `json:"name"`
	// Email is only for hosts, who have typed it.
	Email string `json:"email,omitempty"`
}

// planFor returns nil if nothing is prepared.
func (s *Service) planFor(c *webapi.Call) *planView {
	plan, ok := s.plans.Get(c.Meeting.Id)
	if !ok {
		return nil
	}
	v := &planView{Choose: plan.Choose, Minutes: plan.Minutes}
	for _, g := range plan.Groups {
		group := plannedGroup{Name: g.Name, Members: []plannedMember{}}
		for _, id := range g.Users {
			user := s.users.Get(id)
			if user == nil { // their entry has expired
				continue
			}
			member := plannedMember{ID: credentials.UserAttendee(c.Meeting, rights.User, id), Name: user.Name}
			if c.Role() == rights.Host {
				member.Email = user.Email
			}
			group.Members = append(group.Members, member)
		}
		v.Groups = append(v.Groups, group)
	}
	return v
}

func usersOf(plan *meetpb.Groups) (users []string) {
	for _, g := range plan.Groups {
		users = append(users, g.Users...)
	}
	return users
}

// Erase deletes a meeting's plan.
func (s *Service) Erase(id string) { s.plans.Delete(id) }

// EraseUser removes a user from all plans.
func (s *Service) EraseUser(user string) error {
	for _, row := range s.plans.Find(user) {
		for _, g := range row.Value.Groups {
			g.Users = slices.DeleteFunc(g.Users, func(other string) bool { return other == user })
		}
		if err := s.plans.PutFor(row.ID, row.Value, s.planLife()); err != nil {
			return err
		}
	}
	return nil
}
