package meet

import (
	"testing"
	"time"

	"maille/node/auth"
	"maille/node/meet/credentials"
	"maille/node/meet/rights"
	"maille/node/meet/signin"
	"maille/proto/livekit"
)

// v1.4.0 has used the address of a user without a name as their name.
func TestEarlierNamesShowNoAddress(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		const address = "odile.marchand@example.org"
		m := f.api.Directory.Get(f.expect("", "user=ann", "POST", "").ID)
		if err := f.users.Note(t.Context(), &signin.User{ID: "odile", Name: address, Address: address, SignedIn: time.Now()}); err != nil {
			t.Fatal(err)
		}
		signed := credentials.Pass{Name: address, Verified: true, ExpiresS: time.Now().Unix() + 60}.Sign(m)
		pass, _ := credentials.VerifyPass(m, signed, time.Now())
		seat := credentials.Seat{Attendee: credentials.UserAttendee(m, rights.User, "odile"), Affiliation: credentials.Colleague}
		token := &auth.Claims{Name: address, Attributes: seat.Attributes(), Video: new(auth.Grants)}
		token.Attributes[livekit.NameAttribute] = address
		credentials.Grant(token, f.api.Decisions.Controls(m), rights.Standing{})
		for where, got := range map[string]string{
			"the registry": f.users.Get("odile").GetName(), "a pass": pass.Name, "a token": token.Name,
			"a token's attribute": token.Attributes[livekit.NameAttribute],
		} {
			if got != "Odile Marchand" {
				t.Errorf("%s has the name %q", where, got)
			}
		}
	})
}
