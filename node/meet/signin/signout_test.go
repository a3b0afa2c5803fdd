package signin

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"maille/node/config"
	meshpb "maille/proto/mesh"
)

func TestSignOutFailsUntilItsCallsHaveEnded(t *testing.T) {
	for name, succeeds := range map[string]func(*fixture, browser) bool{
		"provider": func(f *fixture, _ browser) bool {
			return postLogout(f.paris, f.logoutToken(jwt.MapClaims{"sid": "laptop"})) == http.StatusOK
		},
		"user": func(f *fixture, _ browser) bool {
			return f.send(f.paris, f.request("POST", signOutPath)).Code == http.StatusOK
		},
		"operator": func(f *fixture, b browser) bool { return f.paris.SignOut(f.Context(), UserOf(b.session)) == nil },
	} {
		run(t, config.OIDC{}, func(f *fixture) {
			b := f.signInAs("1", "laptop")
			time.Sleep(time.Second)
			for _, failure := range []error{errors.New("no answer"), errors.New("no answer again"), nil} {
				f.paris.OnEnd(func(_ context.Context, entries []*meshpb.Entry) error {
					if subjects := f.lyon.Adopt(entries); len(subjects) == 0 || !f.lyon.Ended(b.session) {
						t.Errorf("%s: the entries %v do not end the session on another node", name, entries)
					}
					return failure
				})
				if succeeds(f, b) != (failure == nil) {
					t.Errorf("%s: the result does not match that of ending the calls, %v", name, failure)
				}
			}
		})
	}
}
