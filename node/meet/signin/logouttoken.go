package signin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"

	"maille/relay/leaky"
)

// keyFetchRate, per second, and keyFetchBurst limit the requests for the provider's keys. go-oidc repeats that request
// for every bad signature, and anyone can send a logout token.
const keyFetchRate, keyFetchBurst = 1, 5

// logoutEvent is the member of the claim events that makes a token a logout token.
const logoutEvent = "http://schemas.openid.net/event/backchannel-logout"

// verifyLogout follows Back-Channel Logout, 2.6. go-oidc checks the signature, the issuer and the audience. Its
// VerifyLogout would require exp, which only the errata of 2023 have added, and which LemonLDAP::NG omits. genuine reports
// whether the provider has signed the token as an event.
func (p *provider) verifyLogout(ctx context.Context, raw string) (l logout, genuine bool, err error) {
	keys := &logoutKeys{provider: p}
	token, err := oidc.NewVerifier(p.cfg.Issuer, keys, &oidc.Config{
		ClientID: p.cfg.ClientID, SupportedSigningAlgs: algorithms, SkipExpiryCheck: true,
	}).Verify(ctx, raw)
	var c claims
	if err == nil {
		err = token.Claims(&c)
	}
	if err == nil {
		err = checkLogout(token, c, time.Now())
	}
	if err != nil {
		return logout{}, keys.signedEvent, cmp.Or(keys.outage, err)
	}
	l = logout{providerSession: providerSessionID(p.cfg.Issuer, c.text("sid")), issued: token.IssuedAt}
	if token.Subject != "" {
		l.user = userID(p.cfg.Issuer, token.Subject)
	}
	return l, true, nil
}

func checkLogout(token *oidc.IDToken, c claims, now time.Time) error {
	events, _ := c["events"].(map[string]any)
	_, isLogout := events[logoutEvent]
	_, hasNonce := c["nonce"]
	switch {
	case !isLogout || hasNonce:
		return errors.New("the token lacks the logout event, or has a nonce")
	case c.text("jti") == "":
		return errors.New("the logout token has no jti")
	case token.Subject == "" && c.text("sid") == "":
		return errors.New("the logout token has neither sub nor sid")
	case now.Sub(token.IssuedAt).Abs() > tokenAgeLimit:
		return fmt.Errorf("the logout token was issued at %v", token.IssuedAt.UTC())
	case c["exp"] != nil && now.Sub(token.Expiry) > tokenAgeLimit:
		return fmt.Errorf("the logout token expired at %v", token.Expiry.UTC())
	}
	return nil
}

// logoutKeys verifies one logout token, and keeps what go-oidc's error does not tell.
type logoutKeys struct {
	provider *provider
	// signedEvent is true if the token is signed and has the claim events. Users hold other signed tokens.
	signedEvent bool
	outage      error // wraps errUnavailable
}

// VerifySignature starts with the keys that have last verified a token, however old. A provider does not repeat a
// logout that finds it briefly unreachable, and a key that it has revoked since can only end sessions.
func (k *logoutKeys) VerifySignature(ctx context.Context, token string) (payload []byte, err error) {
	if proven := k.provider.proven.Load(); proven != nil {
		payload, err = proven.VerifySignature(ctx, token)
	}
	if payload == nil {
		payload, err = k.provider.verifyWithCurrentKeys(ctx, token)
	}
	if errors.Is(err, errUnavailable) {
		k.outage = err
	}
	var c claims
	_ = json.Unmarshal(payload, &c) // go-oidc reports the error
	k.signedEvent = c["events"] != nil
	return payload, err
}

func (p *provider) verifyWithCurrentKeys(ctx context.Context, token string) ([]byte, error) {
	d, err := p.discover()
	if err != nil {
		return nil, err
	}
	payload, err := d.keys.VerifySignature(ctx, token)
	if err == nil {
		p.proven.Store(&d.keys)
	} else if _, outage := errors.AsType[*url.Error](err); outage {
		err = fmt.Errorf("%w: %w", errUnavailable, err)
	}
	return payload, err
}

// paced delays requests instead of refusing them, so that a flood cannot hide a new key. They do not queue up, because
// go-oidc shares one among all callers.
type paced struct {
	next  http.RoundTripper
	limit *leaky.Limiter
}

func (p paced) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(p.limit.Reserve(1, time.Now())):
		return p.next.RoundTrip(r)
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}
