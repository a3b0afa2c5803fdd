package signin

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
	"golang.org/x/sync/singleflight"

	"maille/node/config"
	"maille/node/limits/destination"
	"maille/node/util/httpclient"
	adminpb "maille/proto/admin"
	"maille/relay/leaky"
)

const (
	// requestTimeout limits each request to the provider, for which a user is waiting.
	requestTimeout = 8 * time.Second
	// responseLimit is in bytes. A large key set takes 20 kB.
	responseLimit = 256 << 10
	// discoveryTTL is short, so that users are not sent to a provider that is down, and a revoked key is soon forgotten.
	discoveryTTL = 30 * time.Second
	// retryInterval is how long a failed discovery is remembered.
	retryInterval = time.Second
	// problemTTL is how long `maille status` shows a failure if no user tries again.
	problemTTL = 15 * time.Minute

	pkceAdvice = "if the provider does not support PKCE, set meetings.oidc.disable_pkce"
)

// provider is the client of the OpenID provider.
type provider struct {
	cfg  config.OIDC
	node string
	// proxied uses outbound_proxy, and is nil if that does not apply to the issuer. direct uses only HTTPS_PROXY.
	proxied, direct *http.Client

	keyFetches  leaky.Limiter
	discovering singleflight.Group
	discovered  atomic.Pointer[discovery]
	// proven has the keys that last verified a token, or is nil.
	proven atomic.Pointer[keySet]
	// rejected is when the provider last rejected the client secret, or nil if it has accepted it since.
	rejected atomic.Pointer[time.Time]
	// malformed is when the provider last called a request with PKCE invalid. Any browser can claim that, so it only
	// counts until issued, which is true once the provider has issued a token.
	malformed atomic.Pointer[time.Time]
	issued    atomic.Bool
}

// discovery is the provider's metadata, or the reason why it is not available.
type discovery struct {
	oidc.ProviderConfig
	LogoutURL   string   `json:"end_session_endpoint"`
	AuthMethods []string `json:"token_endpoint_auth_methods_supported"`

	client *http.Client // the one that has reached the provider
	keys   keySet
	at     time.Time
	err    error
}

func newProvider(cfg config.OIDC, node, proxy string, dial destination.Dial) *provider {
	scopes := []string{"profile", "email"}
	if cfg.Profile == config.ProConnect { // it has one scope per claim
		scopes = []string{"given_name", "usual_name", "email", "uid", "siret"}
	}
	if len(cfg.Scopes) == 0 {
		cfg.Scopes = scopes
	}
	if !slices.Contains(cfg.Scopes, oidc.ScopeOpenID) {
		cfg.Scopes = append([]string{oidc.ScopeOpenID}, cfg.Scopes...)
	}
	newClient := func(through httpclient.Proxy) *http.Client {
		client := httpclient.New(httpclient.Options{
			Dial: dial, Proxy: through,
			Redirects: httpclient.SameOrigin, Timeout: requestTimeout, HeaderLimit: responseLimit, NoKeepAlive: true,
		})
		client.Transport = transport{client.Transport}
		return client
	}
	p := &provider{cfg: cfg, node: node, direct: newClient(http.ProxyFromEnvironment)}
	p.keyFetches.Rate, p.keyFetches.Burst = keyFetchRate, keyFetchBurst
	if issuer, err := url.Parse(cfg.Issuer); err == nil {
		if via, _ := httpclient.Through(proxy)(&http.Request{URL: issuer}); via != nil {
			p.proxied = newClient(httpclient.Through(proxy))
		}
	}
	return p
}

// transport limits the size of responses, and turns the statuses of an outage into errors.
type transport struct{ next http.RoundTripper }

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode >= http.StatusInternalServerError || resp.StatusCode == http.StatusTooManyRequests {
		_ = resp.Body.Close()
		return nil, fmt.Errorf("status %d", resp.StatusCode)
	}
	resp.Body = http.MaxBytesReader(nil, resp.Body, responseLimit)
	return resp, nil
}

// discover returns the provider's metadata. Concurrent callers share one request.
func (p *provider) discover() (*discovery, error) {
	shared, _, _ := p.discovering.Do("", func() (any, error) {
		d := p.discovered.Load()
		if d == nil || time.Since(d.at) >= discoveryTTL || d.err != nil && time.Since(d.at) >= retryInterval {
			d = p.fetchByAnyRoute(d)
			p.discovered.Store(d)
		}
		return d, nil
	})
	d := shared.(*discovery)
	if d.err != nil {
		return nil, fmt.Errorf("%w: %w", errUnavailable, d.err)
	}
	return d, nil
}

// fetchByAnyRoute starts with the route that worked last. A provider on the intranet may be unreachable through
// outbound_proxy.
func (p *provider) fetchByAnyRoute(last *discovery) (d *discovery) {
	routes := slices.DeleteFunc([]*http.Client{p.proxied, p.direct}, func(c *http.Client) bool { return c == nil })
	if last != nil && last.err == nil && last.client == p.direct {
		slices.Reverse(routes)
	}
	var errs []error
	for _, client := range routes {
		d = &discovery{client: client}
		d.err, d.at = p.fetch(d), time.Now()
		if d.err == nil {
			return d
		}
		errs = append(errs, d.err)
	}
	d.err = errors.Join(errs...)
	return d
}

// suspectPKCE returns advice for an OAuth error code that a provider without PKCE sends, or "".
func (p *provider) suspectPKCE(code string) string {
	if code != "invalid_request" || p.cfg.DisablePKCE || p.issued.Load() {
		return ""
	}
	p.malformed.Store(new(time.Now()))
	return " (" + pkceAdvice + ")"
}

func (p *provider) fetch(d *discovery) error {
	ctx := oidc.ClientContext(context.Background(), d.client)
	found, err := oidc.NewProvider(ctx, p.cfg.Issuer)
	if err != nil {
		return err
	}
	if err := found.Claims(d); err != nil {
		return err
	}
	if d.AuthURL == "" || d.TokenURL == "" {
		return errors.New("the provider does not offer the authorization code flow")
	}
	for _, endpoint := range []string{d.AuthURL, d.TokenURL, d.JWKSURL, d.UserInfoURL, d.LogoutURL} {
		local := strings.HasPrefix(p.cfg.Issuer, "http://") && strings.HasPrefix(endpoint, "http://")
		if endpoint != "" && !local && !strings.HasPrefix(endpoint, "https://") {
			return fmt.Errorf("the provider's endpoint %q does not use HTTPS", endpoint)
		}
	}
	keyClient := *d.client
	keyClient.Transport = paced{d.client.Transport, &p.keyFetches}
	d.keys = keySet{oidc.NewRemoteKeySet(oidc.ClientContext(ctx, &keyClient), d.JWKSURL), p.cfg.ClientSecret}
	return nil
}

func (p *provider) oauth(d *discovery, callback string) *oauth2.Config {
	style := oauth2.AuthStyleInHeader
	if p.cfg.Profile == config.ProConnect || len(d.AuthMethods) > 0 && !slices.Contains(d.AuthMethods, "client_secret_basic") {
		style = oauth2.AuthStyleInParams
	}
	return &oauth2.Config{
		ClientID: p.cfg.ClientID, ClientSecret: p.cfg.ClientSecret, Scopes: p.cfg.Scopes, RedirectURL: callback,
		Endpoint: oauth2.Endpoint{AuthURL: d.AuthURL, TokenURL: d.TokenURL, AuthStyle: style},
	}
}

func (p *provider) signInURL(a attempt, callback string, levels []string) (string, error) {
	d, err := p.discover()
	if err != nil {
		return "", err
	}
	options := []oauth2.AuthCodeOption{oidc.Nonce(a.nonce())}
	if !p.cfg.DisablePKCE {
		options = append(options, oauth2.S256ChallengeOption(a.verifier()))
	}
	switch {
	case p.cfg.Profile != config.ProConnect:
	case len(levels) == 0:
		levels = []string{"eidas1"} // the lowest level of a verified identity
	default: // ProConnect only asks for a second factor for an essential claim (OpenID Connect Core, 5.5.1.1)
		wish, _ := json.Marshal(claims{"id_token": claims{"acr": claims{"essential": true, "values": levels}}})
		options = append(options, oauth2.SetAuthURLParam("claims", string(wish)))
	}
	if len(levels) > 0 {
		options = append(options, oauth2.SetAuthURLParam("acr_values", strings.Join(levels, " ")))
	}
	return p.oauth(d, callback).AuthCodeURL(a.state(), options...), nil
}

// signOutURL returns the URL for RP-Initiated Logout, or "" if the provider is down or has none. idToken may be "".
func (p *provider) signOutURL(idToken, back string) string {
	d, err := p.discover()
	if err != nil || d.LogoutURL == "" {
		return ""
	}
	u, err := url.Parse(d.LogoutURL)
	if err != nil {
		return ""
	}
	q := u.Query()
	q.Set("post_logout_redirect_uri", back)
	q.Set("state", hash(rand.Text())) // for ProConnect; not checked, because the return changes nothing
	if idToken != "" {
		q.Set("id_token_hint", idToken)
	} else {
		q.Set("client_id", p.cfg.ClientID)
	}
	u.RawQuery = q.Encode()
	return u.String()
}

func (p *provider) problems() []*adminpb.Problem {
	if d := p.discovered.Load(); d != nil && d.err != nil && time.Since(d.at) < problemTTL {
		return []*adminpb.Problem{{
			Node: p.node, Text: "users cannot sign in: " + excerpt(d.err), Next: "check the identity provider and meetings.oidc.issuer",
		}}
	}
	if at := p.rejected.Load(); at != nil && time.Since(*at) < problemTTL {
		return []*adminpb.Problem{{
			Node: p.node, Text: "users cannot sign in: the identity provider rejects this client",
			Next: "check meetings.oidc.client_id and meetings.oidc.client_secret",
		}}
	}
	if at := p.malformed.Load(); at != nil && !p.issued.Load() && time.Since(*at) < problemTTL {
		return []*adminpb.Problem{{
			Node: p.node, Text: "a user could not sign in: the identity provider answers invalid_request",
			Next: pkceAdvice,
		}}
	}
	if d := p.discovered.Load(); d != nil && d.err == nil && p.proxied != nil && d.client == p.direct {
		return []*adminpb.Problem{{
			Node: p.node, Text: "sign-in bypasses outbound_proxy, through which the identity provider was unreachable",
			Next: "add the provider's host to NO_PROXY, or allow it on the proxy, and restart the node",
		}}
	}
	return nil
}
