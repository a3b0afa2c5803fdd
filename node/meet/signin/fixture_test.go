package signin

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/golang-jwt/jwt/v5"
	"go.uber.org/goleak"

	"maille/node/cluster/clustertest"
	"maille/node/config"
	"maille/node/store/storetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	site   = "https://meet.example.org"
	issuer = "https://id.example.org"
	secret = "a-client-secret-of-at-least-32-bytes"
)

func newKey() *ecdsa.PrivateKey {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	return key
}

// fakeProvider replaces the nodes' HTTP transport. Its code is the nonce, and it redeems a code any number of times, so
// that only the node's own checks can stop a replay.
type fakeProvider struct {
	published      *ecdsa.PrivateKey
	method         jwt.SigningMethod
	key            any
	token, info    jwt.MapClaims
	infoKey        any // signs userinfo unless nil
	logout, access string
	// postOnly rejects a secret in the Authorization header.
	postOnly, hangs bool
	secret          string
	redeemed        []url.Values
	keyFetches      atomic.Int32
}

func (p *fakeProvider) sign(c jwt.MapClaims, key any) string {
	signed, err := jwt.NewWithClaims(p.method, c).SignedString(key)
	if err != nil {
		panic(err)
	}
	return signed
}

func (p *fakeProvider) RoundTrip(r *http.Request) (*http.Response, error) {
	if p.hangs {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	var body any
	switch r.URL.Path {
	case "/.well-known/openid-configuration":
		body = claims{
			"issuer": issuer, "authorization_endpoint": issuer + "/authorize", "token_endpoint": issuer + "/token",
			"jwks_uri": issuer + "/keys", "userinfo_endpoint": issuer + "/userinfo", "end_session_endpoint": p.logout,
		}
	case "/keys":
		p.keyFetches.Add(1)
		body = jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: p.published.Public()}}}
	case "/token":
		c := jwt.MapClaims{
			"iss": issuer, "aud": "maille", "sub": "1", "nonce": r.FormValue("code"), "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix(),
		}
		maps.Copy(c, p.token)
		p.redeemed = append(p.redeemed, r.PostForm)
		body = claims{"access_token": cmp.Or(p.access, "access"), "token_type": "Bearer", "id_token": p.sign(c, p.key)}
		if _, basic, _ := r.BasicAuth(); r.FormValue("client_secret") != p.secret && (p.postOnly || basic != p.secret) {
			w.WriteHeader(http.StatusUnauthorized)
			body = claims{"error": "invalid_client"}
		}
	case "/userinfo":
		if p.info == nil {
			w.WriteHeader(http.StatusUnauthorized)
		}
		if body = p.info; p.infoKey != nil {
			w.Header().Set("Content-Type", "application/jwt; charset=utf-8")
			_, _ = io.WriteString(w, p.sign(p.info, p.infoKey))
			return w.Result(), nil
		}
	}
	_ = json.NewEncoder(w).Encode(body)
	return w.Result(), nil
}

// fixture is a provider, two nodes and the cookies of one browser.
type fixture struct {
	*testing.T
	*fakeProvider
	net         *clustertest.Network
	paris, lyon *Service
	jar         *cookiejar.Jar
}

func run(t *testing.T, cfg config.OIDC, test func(*fixture)) {
	cfg.Issuer, cfg.ClientID, cfg.ClientSecret, cfg.SessionS, cfg.CreatorDomains = issuer, "maille", secret, 3600, []string{"example.org"}
	synctest.Test(t, func(t *testing.T) {
		key := newKey()
		f := &fixture{T: t, net: storetest.Network(t), fakeProvider: &fakeProvider{
			published: key, key: key, method: jwt.SigningMethodES256, secret: secret, logout: issuer + "/logout", token: jwt.MapClaims{},
			info: jwt.MapClaims{"sub": "1", "name": "Host", "email": "host@example.org", "email_verified": true},
		}}
		f.paris, f.lyon = f.node("paris", cfg), f.node("lyon", cfg)
		f.newBrowser()
		test(f)
	})
}

func (f *fixture) node(name string, cfg config.OIDC) *Service {
	n := f.net.Add(name)
	entries := storetest.Open(f.T, n, f.TempDir())
	f.Cleanup(func() { _ = entries.Close() })
	s := New(Options{
		Log: slog.New(slog.DiscardHandler), Store: entries, Now: n.Cluster.Now, HTTP: http.NewServeMux(),
		Config: &config.Config{Meetings: config.Meetings{OIDC: cfg}},
		Origin: func(*http.Request) string { return site },
	})
	s.provider.direct.Transport = transport{f.fakeProvider}
	n.Start()
	return s
}

func (f *fixture) newBrowser() { f.jar, _ = cookiejar.New(nil) }

func (f *fixture) request(method, path string) *http.Request {
	r := httptest.NewRequest(method, site+path, nil)
	for _, c := range f.jar.Cookies(r.URL) {
		r.AddCookie(c)
	}
	return r
}

func (f *fixture) send(s *Service, r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	s.opts.HTTP.ServeHTTP(w, r)
	for _, c := range w.Result().Cookies() {
		if !c.Secure || !c.HttpOnly || c.SameSite != http.SameSiteLaxMode || !strings.HasPrefix(c.Name, "__Host-") {
			f.Errorf("unprotected cookie %v", c)
		}
	}
	f.jar.SetCookies(r.URL, w.Result().Cookies())
	return w
}

func (f *fixture) query(target string) url.Values {
	u, err := url.Parse(target)
	if err != nil {
		f.Fatal(err)
	}
	return u.Query()
}

// begin starts an attempt on paris, and returns the query of the redirect.
func (f *fixture) begin(next string) url.Values {
	return f.query(f.send(f.paris, f.request("GET", signInPath+"?next="+url.QueryEscape(next))).Header().Get("Location"))
}

// answer returns the request with which the browser comes back from the provider.
func (f *fixture) answer(q url.Values) *http.Request {
	return f.request("GET", callbackPath+"?state="+q.Get("state")+"&code="+q.Get("nonce"))
}

// lands completes an attempt on lyon, and checks where the browser is sent.
func (f *fixture) lands(callback *http.Request, want string) {
	f.Helper()
	if got := f.send(f.lyon, callback).Header().Get("Location"); got != want {
		f.Errorf("landed on %q, want %q", got, want)
	}
}

// signIn returns a request with the cookies of a new session.
func (f *fixture) signIn() *http.Request {
	f.Helper()
	f.lands(f.answer(f.begin("/next")), "/next")
	return f.request("GET", "/")
}

func (f *fixture) signOut() string {
	var answer struct{ Redirect string }
	if err := json.NewDecoder(f.send(f.paris, f.request("POST", signOutPath)).Body).Decode(&answer); err != nil {
		f.Fatal(err)
	}
	time.Sleep(time.Second)
	return answer.Redirect
}

func (f *fixture) signedIn(r *http.Request, want bool) {
	f.Helper()
	if a, b := f.paris.User(r), f.lyon.User(r); (a != nil) != want || (b != nil) != want {
		f.Errorf("the nodes see the users %v and %v, want signed in: %v", a, b, want)
	}
}
