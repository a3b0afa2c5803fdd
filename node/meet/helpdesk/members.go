package helpdesk

import (
	"context"
	"strings"

	"maille/node/meet/names"
	"maille/node/meet/polls"
	adminpb "maille/proto/admin"
)

// A list of members names people by address, and they need not have an account.

// subjectOf takes the address that the operator has typed. It ignores a user's own unless the provider has verified it,
// because it may be another person's.
func subjectOf(u *adminpb.User, typed string) polls.Subject {
	who := polls.Subject{User: u.Id}
	switch {
	case strings.Contains(typed, "@"):
		who.Address = names.LowerASCII(strings.TrimSpace(typed))
	case u.EmailTrusted:
		who.Address = names.LowerASCII(u.Email)
	}
	return who
}

// addCouncils adds a user's votes and memberships to their report.
func (d *Desk) addCouncils(r *adminpb.UserReport, typed string) {
	who := subjectOf(r.User, typed)
	r.Votes, r.Memberships = d.Polls.VotesOf(who), d.Councils.Memberships(who.Address)
}

// memberWithoutAccount returns the report of an address that only lists of members and their votes have, or nil. Its
// user has no ID.
func (d *Desk) memberWithoutAccount(text string) *adminpb.UserReport {
	address := strings.TrimSpace(text)
	if !strings.Contains(address, "@") || len(d.Users.WithAddress(address)) > 0 {
		return nil
	}
	r := &adminpb.UserReport{User: &adminpb.User{Email: address}}
	d.addCouncils(r, address)
	switch {
	case len(r.Memberships) > 0:
		r.User.Name = r.Memberships[0].Name
	case len(r.Votes) > 0:
		r.User.Name = r.Votes[0].Name
	default:
		return nil
	}
	return r
}

func (d *Desk) eraseFromCouncils(ctx context.Context, who polls.Subject) error {
	err := d.Polls.Anonymise(ctx, who)
	if err == nil {
		err = d.Councils.EraseMember(ctx, who.Address)
	}
	if err != nil {
		return unfinished("erase the user from votes and lists of members", err)
	}
	return nil
}
