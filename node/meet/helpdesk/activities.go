package helpdesk

import (
	"context"
	"strings"

	"maille/node/meet/activity"
	"maille/node/meet/names"
	adminpb "maille/proto/admin"
)

// personOf takes the address that the operator has typed. It ignores a user's own unless the provider has verified it,
// because it may be another person's.
func personOf(r *adminpb.UserReport, typed string) activity.Person {
	who := activity.Person{User: r.User.Id}
	for _, s := range r.Sessions {
		who.Identities = append(who.Identities, s.Identity)
	}
	switch {
	case strings.Contains(typed, "@"):
		who.Address = names.LowerASCII(strings.TrimSpace(typed))
	case r.User.EmailTrusted:
		who.Address = names.LowerASCII(r.User.Email)
	}
	return who
}

func (d *Desk) addActivities(ctx context.Context, r *adminpb.UserReport, typed string) {
	who := personOf(r, typed)
	for _, a := range d.Activities {
		a.Export(ctx, who, r)
	}
}

// memberWithoutAccount returns the report of an address that only lists of members and their votes have, or nil. Its
// user has no ID.
func (d *Desk) memberWithoutAccount(ctx context.Context, text string) *adminpb.UserReport {
	address := strings.TrimSpace(text)
	if !strings.Contains(address, "@") || len(d.Users.WithAddress(address)) > 0 {
		return nil
	}
	r := &adminpb.UserReport{User: &adminpb.User{Email: address}}
	d.addActivities(ctx, r, address)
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

func (d *Desk) eraseFromActivities(ctx context.Context, who activity.Person) error {
	for _, a := range d.Activities {
		if err := a.ErasePerson(ctx, who); err != nil {
			return unfinished("erase the user from the records of meetings", err)
		}
	}
	return nil
}
