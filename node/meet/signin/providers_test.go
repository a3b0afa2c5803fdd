package signin

import (
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"maille/node/config"
	"maille/node/store/storetest"
)

func TestNameIsNeverAnAddress(t *testing.T) {
	const address = "odile.marchand@example.org"
	for _, tt := range []struct {
		claims claims
		want   string
	}{
		{claims{"email": address, "email_verified": true}, "Odile Marchand"},
		{claims{"name": address}, "Odile Marchand"},
		{claims{"name": address, "given_name": "Odile", "family_name": "M."}, "Odile M."},
		{claims{"name": "O. Marchand <" + address + ">"}, "O. Marchand"},
		{claims{"preferred_username": address}, "Odile Marchand"},
		{claims{"preferred_username": "omarchand", "email": address, "email_verified": true}, "omarchand"},
		{claims{"upn": address}, "Odile Marchand"},
		{claims{"unique_name": address}, "Odile Marchand"},
		{claims{"sub": address}, "Odile Marchand"},
		{claims{"name": "Odile @ town hall"}, "Odile @ town hall"},
	} {
		if got := userOf(config.OIDC{}, tt.claims).Name; got != tt.want {
			t.Errorf("%v: %q, want %q", tt.claims, got, tt.want)
		}
	}
	earlier := session{User: User{Name: address, Email: address}}
	if got := earlier.current(config.OIDC{}).Name; got != "Odile Marchand" {
		t.Errorf("a session of v1.4.0 has the name %q", got)
	}
}

func TestLogoutWithoutExpiry(t *testing.T) {
	for _, tt := range []struct {
		age  time.Duration
		want int
	}{{0, http.StatusOK}, {tokenAgeLimit - time.Minute, http.StatusOK}, {tokenAgeLimit + time.Minute, http.StatusBadRequest}} {
		run(t, config.OIDC{}, func(f *fixture) {
			b := f.signInAs("1", "laptop")
			token := f.logoutToken(jwt.MapClaims{"sub": "1", "sid": "laptop", "aud": []string{"maille"}, "exp": nil}) // LemonLDAP::NG's
			time.Sleep(tt.age)
			f.logOut(token, tt.want)
			f.stays(b, tt.want != http.StatusOK)
		})
	}
}

func TestProConnectUsesPKCEUnlessDisabled(t *testing.T) {
	for _, disabled := range []bool{false, true} {
		run(t, config.OIDC{Profile: config.ProConnect, DisablePKCE: disabled}, func(f *fixture) {
			q := f.begin("/next")
			f.lands(f.answer(q), "/next")
			if q.Has("code_challenge") == disabled || f.redeemed[0].Has("code_verifier") == disabled {
				t.Errorf("disable_pkce is %t, and the requests have %v and %v", disabled, q, f.redeemed)
			}
		})
	}
}

func TestSessionLifeByProfile(t *testing.T) {
	for settings, want := range map[string]time.Duration{
		"profile: standard":                     12 * time.Hour,
		"profile: proconnect":                   4 * time.Hour,
		"profile: proconnect, session_s: 43200": 12 * time.Hour,
		"profile: proconnect, session_s: 3600":  time.Hour,
	} {
		synctest.Test(t, func(t *testing.T) {
			cfg, err := config.Parse("node.yaml", []byte("meetings: {oidc: {issuer: '"+issuer+"', "+settings+"}}"))
			if err != nil {
				t.Fatal(err)
			}
			entries := storetest.Open(t, storetest.Network(t).Add("paris"), t.TempDir())
			defer entries.Close()
			s := New(Options{Config: &cfg, Log: slog.New(slog.DiscardHandler), Store: entries, HTTP: http.NewServeMux()})
			if s.sessions.life != want {
				t.Errorf("%s: a session lasts %v, want %v", settings, s.sessions.life, want)
			}
		})
	}
}

// A provider may send no logout for an account that is disabled.
func TestCallDoesNotOutlastItsSessionForever(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		b := f.signInAs("1", "laptop")
		for _, tt := range []struct {
			wait  time.Duration
			ended bool
		}{{13 * time.Hour, false}, {11 * time.Minute, true}} {
			if time.Sleep(tt.wait); f.lyon.Ended(b.session) != tt.ended {
				t.Errorf("ended: %t, want %t", !tt.ended, tt.ended)
			}
		}
	})
}
