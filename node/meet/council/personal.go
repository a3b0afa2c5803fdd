package council

import (
	"context"

	"maille/node/meet/council/procedure"
	adminpb "maille/proto/admin"
	meetpb "maille/proto/meet"
)

// Erase deletes the council of a deleted meeting.
func (s *Service) Erase(meeting string) { s.councils.Delete(meeting) }

// Memberships returns the entries of all lists that have an address, which is in lower case.
func (s *Service) Memberships(address string) (memberships []*adminpb.Membership) {
	for _, row := range s.councils.Find(address) {
		c := s.Of(row.ID)
		for _, m := range c.Members {
			if m.Address == address {
				memberships = append(memberships, &adminpb.Membership{
					Meeting: row.ID, Title: s.api.Directory.Get(row.ID).GetTitle(), Name: m.Name, Address: address,
					ProxyTo: procedure.Find(c, m.Holder).GetName(),
				})
			}
		}
	}
	return memberships
}

// EraseMember removes the entries of Memberships, with the proxies that they give or hold.
func (s *Service) EraseMember(ctx context.Context, address string) error {
	for _, row := range s.councils.Find(address) {
		err := s.change(ctx, row.ID, func(c *meetpb.Council) error {
			procedure.RemoveMembers(c, func(m *meetpb.Member) bool { return m.Address == address })
			return nil
		})
		if err != nil {
			return err
		}
	}
	s.opts.Store.Scrub() // earlier versions of the lists and of their votes are in Raft's log
	return nil
}
