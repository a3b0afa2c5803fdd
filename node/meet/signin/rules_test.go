package signin

import (
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"maille/node/config"
)

func TestProvidersAsShipped(t *testing.T) {
	roles := jwt.MapClaims{"sub": "1", "azp": "maille", "realm_access": claims{"roles": []string{"chair"}}}
	for name, tt := range map[string]struct {
		change  func(*fixture)
		creates bool
	}{
		"LemonLDAP::NG": {func(f *fixture) { f.method, f.key = jwt.SigningMethodHS512, []byte(secret) }, false},
		"AD FS":         {func(f *fixture) { f.info = nil }, false},
		"Keycloak":      {func(f *fixture) { f.access = f.sign(roles, f.key) }, true},
		"forged roles":  {func(f *fixture) { f.access = f.sign(roles, newKey()) }, false},
	} {
		run(t, config.OIDC{CreatorClaims: []string{"realm_access.roles=chair"}}, func(f *fixture) {
			f.token["upn"], f.info = "clerk@example.org", jwt.MapClaims{"sub": "1"}
			tt.change(f)
			if u := f.lyon.User(f.signIn()); u == nil || u.Name != "Clerk" || u.MayCreate != tt.creates {
				f.Errorf("%s: %+v", name, u)
			}
		})
	}
}

func TestProConnectLevels(t *testing.T) {
	run(t, config.OIDC{Profile: config.ProConnect}, func(f *fixture) {
		for _, f.token["acr"] = range []string{"eidas0-mfa", "eidas0"} {
			f.lands(f.answer(f.begin("/next")), "/next?signin_error=level")
		}
	})
	run(t, config.OIDC{Profile: config.ProConnect, ACR: []string{"eidas0", "eidas1-mfa"}}, func(f *fixture) {
		if got := f.begin("/").Get("claims"); got != `{"id_token":{"acr":{"essential":true,"values":["eidas0","eidas1-mfa"]}}}` {
			f.Errorf("claims parameter: %s", got)
		}
		f.token["acr"] = "eidas0"
		f.signIn()
	})
}

func TestRulesApplyToRunningSessions(t *testing.T) {
	run(t, config.OIDC{MemberClaims: []string{"groups=staff"}}, func(f *fixture) {
		f.info["email_verified"], f.info["groups"] = false, "staff"
		r, rules := f.signIn(), &f.lyon.opts.Config.Meetings.OIDC
		if u := f.lyon.User(r); u.MayCreate || !u.Colleague || u.Email != "" {
			f.Errorf("before the change: %+v", u)
		}
		rules.TrustEmail, rules.CreatorDomains, rules.MemberClaims = true, []string{"@Example.org"}, []string{"groups=board"}
		if u := f.lyon.User(r); !u.MayCreate || u.Colleague {
			f.Errorf("after the change: %+v", u)
		}
		if rules.AllowedDomains = []string{"other.example"}; f.lyon.User(r) != nil {
			f.Error("a user who is no longer allowed stays signed in")
		}
		f.lands(f.answer(f.begin("/next")), "/next?signin_error=not_allowed")
	})
}

func TestCookieOfEarlierReleaseKeepsItsRights(t *testing.T) {
	s := session{User: User{ID: "id", MayCreate: true}}
	if u := s.current(config.OIDC{ACR: []string{"eidas2"}, CreatorClaims: []string{"groups=staff"}}); u == nil || !u.MayCreate {
		t.Errorf("user: %+v", u)
	}
}

func TestOperatorSignsUserOut(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		r := f.signIn()
		u := f.paris.User(r)
		if err := f.paris.SignOut(f.Context(), u.ID); err != nil {
			f.Fatal(err)
		}
		time.Sleep(time.Second)
		if f.signedIn(r, false); !f.lyon.Ended(u.Session) {
			f.Error("the session's passes stay valid")
		}
	})
}

func TestTrialNamesTheRule(t *testing.T) {
	run(t, config.OIDC{MemberDomains: []string{"clerk@example.org"}}, func(f *fixture) {
		delete(f.info, "email_verified")
		trial, _ := f.paris.Test(f.Context(), "", site)
		time.Sleep(time.Second)
		f.lands(f.answer(f.query(f.send(f.paris, f.request("GET", strings.TrimPrefix(trial.Url, site))).Header().Get("Location"))), "")
		r, err := f.paris.Test(f.Context(), trial.Id, site)
		if err != nil || !r.Allowed || !strings.Contains(r.Create, "trust_email") || r.Claims["name"] != `"Host"` || len(r.Notes) != 1 {
			f.Errorf("report: %v, %v", r, err)
		}
		f.signedIn(f.request("GET", "/"), false)
	})
}
