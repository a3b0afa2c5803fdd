package integration

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"maille/mesh"
	"maille/node"
)

const (
	// providerHost is local, because an issuer needs HTTPS otherwise. providerNet sends it to providerAddress.
	providerHost    = "localhost:9000"
	providerAddress = "10.4.0.1:9000"
	providerSecret  = "a-client-secret-of-at-least-32-bytes"
)

type providerNet struct{ mesh.Net }

func (n providerNet) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return n.Net.DialContext(ctx, network, strings.Replace(addr, providerHost, providerAddress, 1))
}

// enableSignIn lets the users of example.org create meetings. Call startProvider before they sign in.
func enableSignIn(o *node.Options) {
	o.Net, o.Config.Meetings.Enabled = providerNet{o.Net}, true
	oidc := &o.Config.Meetings.OIDC
	oidc.Issuer, oidc.ClientID, oidc.ClientSecret = "http://"+providerHost, "maille", providerSecret
	oidc.CreatorDomains = []string{"example.org"}
}

// startProvider starts a mock OpenID provider. Its authorization code is the user's name and the nonce.
func (c *Cluster) startProvider(region string) {
	ip, port, _ := strings.Cut(providerAddress, ":")
	ln, err := c.Net.Host("provider", region, ip).Listen("tcp", ":"+port)
	check(c.t, err)
	const issuer = "http://" + providerHost
	server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: http.HandlerFunc(
		func(w http.ResponseWriter, r *http.Request) {
			body := object{
				"issuer": issuer, "authorization_endpoint": issuer + "/authorize",
				"token_endpoint": issuer + "/token",
			}
			if name, nonce, ok := strings.Cut(r.FormValue("code"), ":"); ok {
				token, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
					"iss": issuer, "aud": "maille", "sub": name, "nonce": nonce, "name": name,
					"email": addressOf(name), "email_verified": true, "iat": time.Now().Unix(),
					"exp": time.Now().Unix() + 60, "sid": "session of " + name,
				}).SignedString([]byte(providerSecret))
				body = object{"access_token": "opaque", "token_type": "Bearer", "id_token": token}
			}
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(body)
		})}}
	server.Start()
	c.t.Cleanup(server.Close)
}

func addressOf(name string) string { return strings.ToLower(name) + "@example.org" }

func (v *visitor) origin() *url.URL {
	return &url.URL{Scheme: "http", Host: v.c.Nodes[v.node].Host.IP().String() + ":7880"}
}

// browse sends a request outside the meeting's routes, and returns the query of the address to which it redirects.
func (v *visitor) browse(method, path string) url.Values {
	v.c.t.Helper()
	r, err := http.NewRequest(method, v.origin().String()+path, nil)
	check(v.c.t, err)
	once := *v.http
	once.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	res, err := once.Do(r)
	check(v.c.t, err)
	defer res.Body.Close()
	target, err := url.Parse(res.Header.Get("Location"))
	check(v.c.t, err)
	if res.StatusCode >= http.StatusBadRequest || target.Query().Has("signin_error") {
		v.c.t.Fatalf("%s: %s %s: %s, to %s", v.name, method, path, res.Status, target)
	}
	return target.Query()
}

// signIn signs the visitor in under their name, and loads the page, which makes them known.
func (v *visitor) signIn() *visitor {
	v.c.t.Helper()
	q := v.browse("GET", "/auth/signin")
	v.browse("GET", "/auth/callback?state="+q.Get("state")+"&code="+v.name+":"+q.Get("nonce"))
	v.browse("GET", "/m/api/session")
	v.pass = ""
	return v
}

// logOutAtProvider sends the provider's back-channel logout to a node. named has the claims sub, sid, or both.
func (c *Cluster) logOutAtProvider(node, name string, named ...string) {
	c.t.Helper()
	claims := jwt.MapClaims{
		"iss": "http://" + providerHost, "aud": "maille", "jti": "1", "iat": time.Now().Unix(),
		"exp": time.Now().Unix() + 60, "events": object{"http://schemas.openid.net/event/backchannel-logout": object{}},
	}
	for _, claim := range named {
		claims[claim] = map[string]string{"sub": name, "sid": "session of " + name}[claim]
	}
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(providerSecret))
	check(c.t, err)
	provider := c.visit(node, "the provider", "")
	form := url.Values{"logout_token": {token}}
	res, err := provider.http.PostForm(provider.origin().String()+"/auth/backchannel-logout", form)
	check(c.t, err)
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		c.t.Fatalf("the logout of %s is answered with %s", name, res.Status)
	}
}

// owns creates a meeting, and returns its link.
func (v *visitor) owns(access string) string {
	v.c.t.Helper()
	v.id, v.pass = "", ""
	link := v.act("", object{"access": access, "title": "Jury"}).Path
	v.follow(link)
	return link
}
