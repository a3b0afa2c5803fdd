package signin

import (
	"encoding/json"
	"testing"

	"maille/node/config"
)

func TestWhoMayCreate(t *testing.T) {
	cfg := config.OIDC{
		CreatorDomains: []string{"ville.example", "*.example.org"},
		CreatorClaims:  []string{"groups=staff", "siret=12345678900012", "realm.roles=chair", "email=a@example.com"},
	}
	for text, want := range map[string]bool{
		`{"email": "a@Ville.example", "email_verified": true}`:        true,
		`{"email": "a@b.example.org", "email_verified": "true"}`:      true,
		`{"email": "a@ville.example"}`:                                false,
		`{"email": "a@example.com", "email_verified": false}`:         false,
		`{"email": "a@vİlle.example", "email_verified": true}`:        false,
		`{"email": "a@b.ville.example", "email_verified": true}`:      false,
		`{"email": "a@anexample.org", "email_verified": true}`:        false,
		`{"email": "a@b.test@c.example.org", "email_verified": true}`: false,
		`{"groups": ["all", "staff"]}`:                                true,
		`{"groups": "staffers"}`:                                      false,
		`{"siret": 12345678900012}`:                                   true,
		`{"realm": {"roles": ["chair"]}}`:                             true,
	} {
		var c claims
		if err := json.Unmarshal([]byte(text), &c); err != nil || userOf(cfg, c).MayCreate != want {
			t.Errorf("%s: want %v (%v)", text, want, err)
		}
	}
	c := claims{"email": "b@example.com", "email_verified": true, "name": " a\u202e\nb "}
	c.merge(claims{"email": "a@ville.example"})
	if u := userOf(cfg, c); u.MayCreate || u.Name != "a b" {
		t.Errorf("with an unverified address from userinfo: %+v", u)
	}
}
