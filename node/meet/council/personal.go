package council

import (
	"context"

	"maille/node/meet/activity"
	"maille/node/meet/council/procedure"
	adminpb "maille/proto/admin"
	meetpb "maille/proto/meet"
)

// This file implements activity.Activity.

// End keeps everything, because a sitting continues after a recess.
func (s *Service) End(string) bool { return false }

// DelaysExpiry is false, because a list lasts no longer than an unused link.
func (s *Service) DelaysExpiry(string) bool { return false }

// EraseMeeting deletes its council.
func (s *Service) EraseMeeting(meeting string) error {
	s.councils.Delete(meeting)
	return nil
}

// Export adds the entries of all lists that have a person's address.
func (s *Service) Export(_ context.Context, who activity.Person, to *adminpb.UserReport) {
	for _, row := range s.councils.Find(who.Address) {
		c := s.Of(row.ID)
		for _, m := range c.Members {
			if m.Address == who.Address {
				to.Memberships = append(to.Memberships, &adminpb.Membership{
					Meeting: row.ID, Title: s.api.Directory.Get(row.ID).GetTitle(), Name: m.Name, Address: who.Address,
					ProxyTo: procedure.Find(c, m.Holder).GetName(),
				})
			}
		}
	}
}

// ErasePerson removes their entries, with the proxies that they give or hold.
func (s *Service) ErasePerson(ctx context.Context, who activity.Person) error {
	for _, row := range s.councils.Find(who.Address) {
		err := s.change(ctx, row.ID, func(c *meetpb.Council) error {
			procedure.RemoveMembers(c, func(m *meetpb.Member) bool { return m.Address == who.Address })
			return nil
		})
		if err != nil {
			return err
		}
	}
	s.opts.Store.Scrub() // earlier versions of the lists and of their votes are in Raft's log
	return nil
}
