package groups

import (
	"context"
	"slices"

	"maille/node/meet/activity"
	adminpb "maille/proto/admin"
)

// This file implements activity.Activity.

// End keeps the plan. Open groups are a decision of the hosts, and end with the others.
func (s *Service) End(string) bool { return false }

// DelaysExpiry is false, because a plan lasts no longer than an unused link.
func (s *Service) DelaysExpiry(string) bool { return false }

// EraseMeeting deletes its plan.
func (s *Service) EraseMeeting(id string) error {
	s.plans.Delete(id)
	return nil
}

// Export adds the prepared groups that have a user.
func (s *Service) Export(_ context.Context, who activity.Person, to *adminpb.UserReport) {
	for _, row := range s.plans.Find(who.User) {
		for _, g := range row.Value.Groups {
			if slices.Contains(g.Users, who.User) {
				to.PreparedGroups = append(to.PreparedGroups, &adminpb.PreparedGroup{
					Meeting: row.ID, Title: s.api.Directory.Get(row.ID).GetTitle(), Group: g.Name,
				})
			}
		}
	}
}

// ErasePerson removes a user from all plans.
func (s *Service) ErasePerson(_ context.Context, who activity.Person) error {
	for _, row := range s.plans.Find(who.User) {
		for _, g := range row.Value.Groups {
			g.Users = slices.DeleteFunc(g.Users, func(other string) bool { return other == who.User })
		}
		if err := s.plans.PutFor(row.ID, row.Value, s.opts.PlanLife); err != nil {
			return err
		}
	}
	return nil
}
