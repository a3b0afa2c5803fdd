package groups

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"maille/node/store"
	meetpb "maille/proto/meet"
)

// planSpace has the locks of the plans, by the ID of their meeting.
const planSpace = "group-plan"

// seenPlan has the fields that a host has changed, each with the value that they saw before.
type seenPlan struct {
	Groups    *[]listedGroup
	Choose    *bool
	MayReturn *bool `json:"may_return"`
	Minutes   *uint32
}

// listedGroup is a prepared group as the hosts' form shows it. List has one address on each line.
type listedGroup struct{ Name, List string }

// storePlan applies a host's changes. If seen is nil, as for the page of v1.4.0, it replaces the whole plan.
func (s *Service) storePlan(ctx context.Context, meeting string, edited *meetpb.Groups, seen *seenPlan) error {
	_, err := store.Transact(ctx, s.opts.Store, func(tx *store.Tx) (none struct{}, _ error) {
		if err := tx.Lock(ctx, planSpace, meeting); err != nil {
			return none, err
		}
		plan, err := edited, error(nil)
		if seen != nil {
			stored, _ := s.plans.Get(meeting)
			plan, err = s.mergePlan(stored, edited, seen)
		}
		switch {
		case err != nil:
			return none, err
		case len(plan.Groups) == 0:
			return none, s.plans.CommitDeleteIn(ctx, tx, meeting)
		}
		return none, s.plans.CommitInFor(ctx, tx, meeting, plan, s.opts.PlanLife)
	})
	return err
}

// mergePlan returns errPlanChanged if a change would replace a value that the host has not seen. stored can be nil.
func (s *Service) mergePlan(stored, edited *meetpb.Groups, seen *seenPlan) (*meetpb.Groups, error) {
	plan := new(meetpb.Groups)
	if stored != nil {
		plan = proto.CloneOf(stored)
	}
	if seen.Groups != nil {
		if current := s.listed(plan); !slices.Equal(current, *seen.Groups) && !slices.Equal(current, s.listed(edited)) {
			return nil, errPlanChanged
		}
		plan.Groups = edited.Groups
	}
	merged := replace(&plan.Choose, seen.Choose, edited.Choose) &&
		replace(&plan.MayReturn, seen.MayReturn, edited.MayReturn) && replace(&plan.Minutes, seen.Minutes, edited.Minutes)
	// Options are not stored without groups, which another host has deleted.
	if !merged || len(plan.Groups) == 0 && len(edited.Groups) > 0 {
		return nil, errPlanChanged
	}
	return plan, nil
}

// replace sets a field unless seen is nil. It returns false if the field has a third value, so a retry succeeds.
func replace[T comparable](field, seen *T, value T) bool {
	if seen == nil {
		return true
	}
	expected := *field == *seen || *field == value
	*field = value
	return expected
}

// listed leaves out the same expired users as planFor.
func (s *Service) listed(plan *meetpb.Groups) (groups []listedGroup) {
	for _, g := range plan.Groups {
		var addresses []string
		for _, id := range g.Users {
			if user := s.users.Get(id); user != nil {
				addresses = append(addresses, user.Email)
			}
		}
		groups = append(groups, listedGroup{g.Name, strings.Join(addresses, "\n")})
	}
	return groups
}
