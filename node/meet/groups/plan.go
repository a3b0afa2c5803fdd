package groups

import (
	"cmp"

	"maille/node/meet/credentials"
	"maille/node/meet/names"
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
		// List has the members of a plan as they were pasted. It replaces Members.
		List string
	}
	// Answers settles the doubtful lines of the lists; see names.Hints.
	Answers   map[string]bool
	MayReturn bool `json:"may_return"`
	Choose    bool
	Minutes   uint32
	// Seen limits the change of a plan to some of its fields.
	Seen *seenPlan
	// The remaining fields are only used to open groups. Each party has the attendees who stay with one interpreter,
	// and that interpreter. Nonce makes a retry harmless.
	Parties [][]string
	Nonce   string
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
		return q, nil, errTooLarge
	}
	groups := &meetpb.Groups{Choose: q.Choose, MayReturn: q.MayReturn, Minutes: q.Minutes}
	for _, g := range q.Groups {
		name, err := groupName(g.Name)
		if err != nil {
			return q, nil, err
		}
		groups.Groups = append(groups.Groups, &meetpb.Group{Name: name})
	}
	return q, groups, nil
}

func groupName(text string) (string, error) {
	name, err := webapi.CleanText("name", text, webapi.NameLimit)
	if err == nil && name == "" {
		return "", webapi.Invalid("each group needs a name")
	}
	return name, err
}

// planProblem is a line of a group's list that is not accepted.
type planProblem struct {
	Group string `json:"group"`
	names.Problem
}

// readMembers returns the addresses of each group. A person can only be recognised by one, and be in one group.
func readMembers(q layout) (addresses [][]string, problems []planProblem, _ error) {
	listed, count := make(map[string]bool), 0
	for _, g := range q.Groups {
		list, fits := webapi.ReadNames(g.List, names.Hints{Answers: q.Answers}, memberLimit-count)
		own := g.Members
		if g.List != "" {
			own = nil
		}
		if count += len(own) + len(list.Entries) + len(list.Problems); !fits || count > memberLimit {
			return nil, nil, errTooLarge
		}
		for _, e := range list.Entries {
			switch {
			case e.Address == "":
				list.Problems = append(list.Problems, e.Problem(names.NoAddress))
			case listed[e.Address]:
				list.Problems = append(list.Problems, e.Problem(names.Duplicate))
			default:
				own, listed[e.Address] = append(own, e.Address), true
			}
		}
		for _, p := range list.Problems {
			problems = append(problems, planProblem{webapi.OneLine(g.Name), p})
		}
		addresses = append(addresses, own)
	}
	return addresses, problems, nil
}

// savePlan changes the prepared groups. None delete the plan. It saves nothing if a line is not accepted, or an
// address is unknown.
func (s *Service) savePlan(c *webapi.Call) (any, error) {
	q, plan, err := readLayout(c)
	if err = cmp.Or(err, s.api.Limits.Write(c)); err != nil {
		return nil, err
	}
	if q.Seen != nil && q.Seen.Groups == nil { // the lists are not used, and an address in them may have expired
		clear(q.Groups)
	}
	addresses, problems, err := readMembers(q)
	if err != nil {
		return nil, err
	}
	unknown := []string{}
	for i, g := range plan.Groups {
		for _, address := range addresses[i] {
			if user := s.users.Holder(address); user != "" {
				g.Users = append(g.Users, user)
			} else {
				unknown = append(unknown, address)
			}
		}
	}
	saved := len(unknown)+len(problems) == 0
	if saved {
		err = s.storePlan(c.Ctx, c.Meeting.Id, plan, q.Seen)
	}
	return map[string]any{"saved": saved, "unknown": unknown, "problems": append([]planProblem{}, problems...)}, err
}

type planView struct {
	Groups    []plannedGroup `json:"groups"`
	Choose    bool           `json:"choose"`
	MayReturn bool           `json:"may_return"`
	Minutes   uint32         `json:"minutes"`
	// Parties is only set for the previous groups.
	Parties [][]rights.Attendee `json:"parties,omitempty"`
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
	v := &planView{Choose: plan.Choose, MayReturn: plan.MayReturn, Minutes: plan.Minutes}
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
