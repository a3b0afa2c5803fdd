package signin

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"maille/node/config"
)

// logoutToken omits the claims whose value is nil.
func (f *fixture) logoutToken(change jwt.MapClaims) string {
	c := jwt.MapClaims{
		"iss": issuer, "aud": "maille", "jti": "1", "iat": time.Now().Unix(), "exp": time.Now().Unix() + 120,
		"events": claims{"http://schemas.openid.net/event/backchannel-logout": claims{}},
	}
	maps.Copy(c, change)
	maps.DeleteFunc(c, func(_ string, value any) bool { return value == nil })
	return f.sign(c, f.key)
}

func postLogout(s *Service, token string) int {
	form := url.Values{"logout_token": {token}}.Encode()
	r, w := httptest.NewRequest("POST", site+logoutPath, strings.NewReader(form)), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	s.opts.HTTP.ServeHTTP(w, r)
	return w.Code
}

func (f *fixture) logOut(token string, want int) {
	f.Helper()
	if got := postLogout(f.paris, token); got != want {
		f.Errorf("the logout is answered with %d, want %d", got, want)
	}
	time.Sleep(time.Second)
}

// browser is one sign-in.
type browser struct {
	cookies *http.Request
	session string
}

func (f *fixture) signInAs(sub, sid string) browser {
	f.Helper()
	f.token["sub"], f.info["sub"], f.token["sid"] = sub, sub, sid
	r := f.signIn()
	return browser{r, f.lyon.User(r).Session}
}

// stays checks the cookie, and the passes and calls that derive from it.
func (f *fixture) stays(b browser, want bool) {
	f.Helper()
	f.signedIn(b.cookies, want)
	if f.paris.Ended(b.session) == want || f.lyon.Ended(b.session) == want {
		f.Errorf("the calls of %s continue: %v, want %v", b.session, !want, want)
	}
}

func TestLogoutEndsWhatItNames(t *testing.T) {
	for _, tt := range []struct {
		name                  string
		token                 jwt.MapClaims
		laptop, phone, legacy bool // which of the user's sessions stay
	}{
		{"user and session", jwt.MapClaims{"sub": "1", "sid": "laptop"}, false, true, false},
		{"only the session", jwt.MapClaims{"sid": "laptop"}, false, true, true},
		{"only the user", jwt.MapClaims{"sub": "1"}, false, false, false},
		{"an unknown user", jwt.MapClaims{"sub": "3", "sid": "other"}, true, true, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			run(t, config.OIDC{}, func(f *fixture) {
				var browsers []browser
				for _, who := range [][2]string{{"1", "laptop"}, {"1", "phone"}, {"1", ""}, {"2", "colleague"}} {
					f.newBrowser()
					browsers = append(browsers, f.signInAs(who[0], who[1]))
				}
				f.net.SetQuorum(false)
				token := f.logoutToken(tt.token)
				f.logOut(token, http.StatusOK)
				for i, want := range []bool{tt.laptop, tt.phone, tt.legacy, true} {
					f.stays(browsers[i], want)
				}

				f.newBrowser()
				again := f.signInAs("1", "laptop") // a provider may reuse the ID of a session
				f.logOut(token, http.StatusOK)
				f.stays(again, true)
			})
		})
	}
}

func TestLogoutAlsoRevokesTheEntryOfTheSession(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		b := f.signInAs("1", "laptop")
		time.Sleep(time.Second)
		f.logOut(f.logoutToken(jwt.MapClaims{"sub": "1", "sid": "laptop"}), http.StatusOK)
		if stored, ok := f.lyon.sessions.hashes.Get(b.session); !ok || stored.Value != "" {
			f.Errorf("the session's entry is %v", stored)
		}
	})
}

func TestLogoutEndsTheCallOfALapsedSession(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		b := f.signInAs("1", "laptop")
		time.Sleep(2 * time.Hour)
		if f.lyon.Ended(b.session) {
			f.Fatal("the call has ended with its session")
		}
		var notified sync.Map
		f.lyon.WatchSignOuts(func(subject string) { notified.Store(subject, true) })
		f.logOut(f.logoutToken(jwt.MapClaims{"sid": "laptop"}), http.StatusOK)
		f.stays(b, false)
		if _, ok := notified.Load(f.lyon.Subjects(b.session)[1]); !ok {
			f.Error("the other node's rooms are not notified")
		}
	})
}

func TestLogoutFollowsABrowserThatSignedInAgain(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		first := f.signInAs("1", "morning")
		f.signInAs("1", "afternoon")
		time.Sleep(time.Second)
		if got := f.lyon.Subjects(first.session)[1]; got != providerSessionID(issuer, "afternoon") {
			t.Errorf("the call's room watches %s", got)
		}
		time.Sleep(2 * time.Hour) // both sessions lapse
		f.logOut(f.logoutToken(jwt.MapClaims{"sub": "1", "sid": "morning"}), http.StatusOK)
		if f.lyon.Ended(first.session) {
			f.Error("the call has ended, although its browser has a newer sign-in")
		}
		f.logOut(f.logoutToken(jwt.MapClaims{"sid": "afternoon"}), http.StatusOK)
		f.stays(first, false)
	})
}

func TestLogoutOvertakesTheSignIn(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		f.token["sid"], f.token["iat"] = "laptop", time.Now().Unix()
		callback := f.answer(f.begin("/next"))
		f.logOut(f.logoutToken(jwt.MapClaims{"sub": "1", "sid": "laptop"}), http.StatusOK)
		f.lands(callback, "/next?signin_error=expired")
	})
}

func TestReplayedLogoutDoesNotUndoALaterOne(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		earlier := f.logoutToken(jwt.MapClaims{"sid": "laptop"})
		time.Sleep(time.Minute)
		b := f.signInAs("1", "laptop")
		f.logOut(f.logoutToken(jwt.MapClaims{"sid": "laptop"}), http.StatusOK)
		f.logOut(earlier, http.StatusOK)
		f.stays(b, false)
	})
}

func TestRefusedLogout(t *testing.T) {
	with := func(name string, value any) func(*fixture) string {
		return func(f *fixture) string { return f.logoutToken(jwt.MapClaims{"sub": "1", name: value}) }
	}
	signedWith := func(method jwt.SigningMethod, key any) func(*fixture) string {
		return func(f *fixture) string {
			f.method, f.key = method, key
			return f.logoutToken(jwt.MapClaims{"sub": "1"})
		}
	}
	for _, tt := range []struct {
		name     string
		token    func(*fixture) string
		reported bool // to the operator, because the provider has sent it
	}{
		{"empty", func(*fixture) string { return "" }, false},
		{"too large", with("padding", strings.Repeat("x", logoutBodyLimit)), false},
		{"another key", signedWith(jwt.SigningMethodES256, newKey()), false},
		{"another secret", signedWith(jwt.SigningMethodHS256, []byte("guess")), false},
		{"unsigned", signedWith(jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType), false},
		{"the user's ID token", func(f *fixture) string { return f.query(f.idTokenURL()).Get("id_token_hint") }, false},
		{"another issuer", with("iss", "https://other.example.org"), true},
		{"another client", with("aud", "other"), true},
		{"another event", with("events", claims{"other": claims{}}), true},
		{"a nonce", with("nonce", "1"), true},
		{"nobody", with("sub", nil), true},
		{"expired", with("exp", 1), true},
		{"no ID", with("jti", nil), true},
		{"no issue time", with("iat", nil), true},
		{"from the future", func(f *fixture) string { return with("iat", time.Now().Unix()+3600)(f) }, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			run(t, config.OIDC{}, func(f *fixture) {
				b := f.signInAs("1", "laptop")
				f.logOut(tt.token(f), http.StatusBadRequest)
				f.stays(b, true)
				if problems := f.paris.Problems(); (len(problems) > 0) != tt.reported {
					f.Errorf("maille status reports %v", problems)
				}
			})
		})
	}
}

// idTokenURL returns the URL with which the browser would log out at the provider.
func (f *fixture) idTokenURL() string {
	return f.paris.provider.signOutURL(f.paris.cookies(nil, f.request("GET", "/")).get(hintCookie), site)
}

func TestLogoutWithTheClientSecretAndASlowClock(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		f.method, f.key = jwt.SigningMethodHS512, []byte(secret)
		b := f.signInAs("1", "laptop")
		token := f.logoutToken(jwt.MapClaims{"sid": "laptop"})
		time.Sleep(5 * time.Minute)
		f.logOut(token, http.StatusOK)
		f.stays(b, false)
	})
}

func TestLogoutWhileTheProviderDoesNotAnswer(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		b := f.signInAs("1", "laptop") // lyon verifies the ID token
		time.Sleep(time.Minute)
		f.hangs = true
		token := f.logoutToken(jwt.MapClaims{"sid": "laptop"})
		f.logOut(token, http.StatusBadRequest)
		if problems := f.paris.logoutProblems(); len(problems) != 1 {
			t.Errorf("a node without keys reports %v", problems)
		}
		if status := postLogout(f.lyon, token); status != http.StatusOK {
			t.Errorf("a node with keys answers %d", status)
		}
		time.Sleep(time.Second)
		f.stays(b, false)
	})
}

func TestForgedLogoutsNeitherFloodTheProviderNorBlockIt(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		b := f.signInAs("1", "laptop")
		f.key = newKey()
		forged := f.logoutToken(jwt.MapClaims{"sub": "1"})
		f.key = f.published
		const seconds = 10
		var flood sync.WaitGroup
		flood.Go(func() {
			for start := time.Now(); time.Since(start) < seconds*time.Second; {
				postLogout(f.paris, forged)
				time.Sleep(10 * time.Millisecond)
			}
		})
		time.Sleep(seconds * time.Second / 2)
		f.logOut(f.logoutToken(jwt.MapClaims{"sub": "1"}), http.StatusOK)
		flood.Wait()
		f.stays(b, false)
		if n := f.keyFetches.Load(); n > keyFetchBurst+(seconds+2)*keyFetchRate {
			f.Errorf("the provider got %d requests for its keys in %d s", n, seconds)
		}
	})
}
