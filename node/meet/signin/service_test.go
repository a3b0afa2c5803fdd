package signin

import (
	"crypto/x509"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/oauth2"

	"maille/node/config"
)

func TestSession(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		f.net.SetQuorum(false)
		first, second := f.begin("/m/a?b=c#d"), f.begin("/other-tab")
		f.lands(f.answer(first), "/m/a?b=c#d")
		if oauth2.S256ChallengeFromVerifier(f.redeemed[0].Get("code_verifier")) != first.Get("code_challenge") {
			f.Error("the PKCE verifier does not match the challenge")
		}
		r := f.request("GET", "/")
		f.signedIn(r, true)

		f.published = newKey() // the provider rotates its key
		f.key = f.published
		f.lands(f.answer(second), "/other-tab")
		f.net.SetQuorum(true)
		time.Sleep(time.Minute)
		f.signedIn(r, false)
		r = f.request("GET", "/")
		added := f.node("nice", f.paris.rules())
		time.Sleep(time.Second)
		if u := added.User(r); u == nil || u.Name != "Host" || !u.MayCreate {
			f.Errorf("a new node sees the user %v", u)
		}
		time.Sleep(time.Hour)
		f.signedIn(r, false)
	})
}

func TestProConnect(t *testing.T) {
	for _, hmac := range []bool{false, true} {
		run(t, config.OIDC{Profile: config.ProConnect}, func(f *fixture) {
			if hmac {
				f.method, f.key = jwt.SigningMethodHS256, []byte(secret)
			}
			f.postOnly, f.infoKey = true, f.key
			f.info = jwt.MapClaims{"sub": "1", "iss": issuer, "aud": "maille", "given_name": "First", "usual_name": "Last", "email": "a@example.org"}
			q := f.begin("/next")
			if strings.Join(slices.Sorted(maps.Keys(q)), " ") != "acr_values client_id code_challenge code_challenge_method nonce redirect_uri response_type scope state" ||
				q.Get("scope") != "openid given_name usual_name email uid siret" || len(q.Get("state")) < 32 || len(q.Get("nonce")) < 32 {
				f.Errorf("authorization request: %v", q)
			}
			f.lands(f.answer(q), "/next")
			if len(f.redeemed) != 1 || !f.redeemed[0].Has("code_verifier") {
				f.Errorf("token requests: %v", f.redeemed)
			}
			r := f.request("GET", "/")
			if u := f.paris.User(r); u == nil || u.Name != "First Last" || !u.MayCreate {
				f.Errorf("user: %v", u)
			}
			if q := f.query(f.signOut()); len(q) != 3 || !q.Has("id_token_hint") || len(q.Get("state")) < 32 {
				f.Errorf("logout request: %v", q)
			}
			f.signedIn(r, false)
		})
	}
}

func TestForeignIDToken(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"issuer":           func(f *fixture) { f.token["iss"] = "https://other.example.org" },
		"audience":         func(f *fixture) { f.token["aud"] = "other" },
		"authorized party": func(f *fixture) { f.token["aud"], f.token["azp"] = []string{"maille", "other"}, "other" },
		"nonce":            func(f *fixture) { f.token["nonce"] = f.begin("/").Get("nonce") },
		"no subject":       func(f *fixture) { f.token["sub"], f.info["sub"] = "", "" },
		"expired":          func(f *fixture) { f.token["exp"] = time.Now().Unix() - 1 },
		"old":              func(f *fixture) { f.token["iat"] = time.Now().Add(-time.Hour).Unix() },
		"key":              func(f *fixture) { f.key = newKey() },
		"unsigned":         func(f *fixture) { f.method, f.key = jwt.SigningMethodNone, jwt.UnsafeAllowNoneSignatureType },
		"public key as HMAC key": func(f *fixture) {
			f.method = jwt.SigningMethodHS256
			f.key, _ = x509.MarshalPKIXPublicKey(f.published.Public())
		},
		"userinfo subject":  func(f *fixture) { f.info["sub"] = "2" },
		"userinfo key":      func(f *fixture) { f.infoKey = newKey() },
		"userinfo audience": func(f *fixture) { f.infoKey, f.info["aud"] = f.key, "other" },
		"userinfo size":     func(f *fixture) { f.info["name"] = strings.Repeat("x", responseLimit) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, config.OIDC{}, func(f *fixture) {
				change(f)
				f.lands(f.answer(f.begin("/next")), "/next?signin_error=invalid")
				f.signedIn(f.request("GET", "/"), false)
			})
		})
	}
}

func TestAuthenticationLevel(t *testing.T) {
	run(t, config.OIDC{ACR: []string{"eidas2", "eidas3"}}, func(f *fixture) {
		f.token["acr"], f.info["acr"] = "eidas1", "eidas2"
		f.lands(f.answer(f.begin("/next")), "/next?signin_error=level")
		f.token["acr"] = "eidas3"
		f.signIn()
	})
}

func TestReplay(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		f.token["iat"] = time.Now().Unix()
		callback := f.answer(f.begin("/next"))
		f.lands(callback, "/next")
		f.lands(callback, "/next?signin_error=invalid")
		f.signOut()
		f.lands(callback, "/next?signin_error=invalid")
	})
}

func TestCSRF(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		foreign := f.begin("/next")
		f.newBrowser()
		f.begin("/next")
		f.lands(f.answer(foreign), "/m/?signin_error=expired")

		session := f.signIn()
		for _, header := range [][2]string{{"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Site", "same-site"}, {"Origin", issuer}} {
			r := f.request("POST", signOutPath)
			r.Header.Set(header[0], header[1])
			if w := f.send(f.paris, r); w.Code != http.StatusForbidden {
				f.Errorf("%v: status %d", header, w.Code)
			}
		}
		f.send(f.paris, f.request("GET", signOutPath))
		f.signedIn(session, true)
	})
}

func TestForgedSession(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		f.info["email"] = "a@example.com"
		forged, _ := decode[session](f.paris.cookies(nil, f.signIn()).get(sessionCookie))
		forged.MayCreate = true
		for _, value := range []string{encode(forged), encode(session{StartedMs: forged.StartedMs}), "", "%"} {
			r := f.request("GET", "/")
			r.Header.Set("Cookie", "__Host-"+sessionCookie+"="+value)
			f.signedIn(r, false)
		}
	})
}

var foreignTargets = []string{
	"", "https://example.com", "//example.com", "///example.com", `/\example.com`, "/\t/example.com", "/.//example.com", "/%2f/example.com",
	"javascript:alert(1)", " //example.com", "/\r\nSet-Cookie: a=b", "/%", signInPath, "/" + strings.Repeat("x", nextLimit),
}

func TestOpenRedirect(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		for _, next := range foreignTargets {
			f.lands(f.answer(f.begin(next)), homePath)
		}
		f.logout = "javascript:alert(1)"
		time.Sleep(discoveryTTL)
		if target := f.signOut(); target != homePath {
			f.Errorf("sign-out leads to %q", target)
		}
	})
}

func FuzzLocalPath(f *testing.F) {
	for _, next := range foreignTargets {
		f.Add(next)
	}
	f.Fuzz(func(t *testing.T, next string) {
		if got := withError(localPath(next), errDenied); got[0] != '/' || got[1] == '/' || strings.ContainsAny(got, "\\\t\r\n") {
			t.Errorf("%q leads to %q", next, got)
		}
	})
}

func TestProviderDown(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		f.hangs = true
		if q := f.begin("/next"); q.Get("signin_error") != "unavailable" || len(f.paris.provider.problems()) != 1 {
			f.Errorf("redirect %v, problems %v", q, f.paris.provider.problems())
		}
		f.hangs = false
		time.Sleep(retryInterval)
		session := f.signIn()
		if problems := f.paris.provider.problems(); problems != nil {
			f.Errorf("after the recovery: %v", problems)
		}

		callback := f.answer(f.begin("/next"))
		f.hangs = true
		f.lands(callback, "/next?signin_error=unavailable")
		time.Sleep(30 * time.Minute)
		f.signedIn(session, true)
		if target := f.signOut(); target != homePath {
			f.Errorf("sign-out leads to %q", target)
		}
		f.signedIn(session, false)
	})
}

func TestClientAuthentication(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		f.postOnly = true
		f.signIn()
		f.secret = "another"
		f.lands(f.answer(f.begin("/next")), "/next?signin_error=invalid")
		if problems := f.lyon.provider.problems(); len(problems) != 1 || !strings.Contains(problems[0].Next, "client_secret") {
			f.Errorf("problems: %v", problems)
		}
	})
}

func TestSignInFlood(t *testing.T) {
	run(t, config.OIDC{}, func(f *fixture) {
		oldest := f.signIn()
		time.Sleep(time.Minute)
		for range redeemBurst + 10 {
			f.newBrowser()
			f.send(f.lyon, f.answer(f.begin("/next")))
		}
		if n := f.lyon.sessions.hashes.Len(); n != sessionLimit || len(f.redeemed) != 1+redeemBurst {
			f.Errorf("%d sessions, %d token requests", n, len(f.redeemed))
		}
		time.Sleep(tokenAgeLimit)
		f.signIn()
		time.Sleep(time.Second)
		f.signedIn(oldest, false)

		f.newBrowser()
		for range 2 * attemptLimit {
			f.begin("/")
		}
		if n := len(f.request("GET", "/").Cookies()); n != attemptLimit {
			f.Errorf("%d cookies", n)
		}
	})
}
