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

// verifyLogout follows Back-Channel Logout, 2.6. go-oidc checks the signature, the issuer, the audience, the expiry,
// the event, and that there is no nonce. genuine reports whether the provider has signed the token as an event.
func (p *provider) verifyLogout(ctx context.Context, raw string) (l logout, genuine bool, err error) {
	keys := &logoutKeys{provider: p}
	token, err := oidc.NewVerifier(p.cfg.Issuer, keys, &oidc.Config{
		ClientID: p.cfg.ClientID, SupportedSigningAlgs: algorithms,
		Now: func() time.Time { return time.Now().Add(-tokenAgeLimit) }, // a token expires within two minutes
	}).VerifyLogout(ctx, raw)
	if err != nil {
		return logout{}, keys.signedEvent, cmp.Or(keys.outage, err)
	}
	if time.Since(token.IssuedAt).Abs() > tokenAgeLimit {
		return logout{}, true, fmt.Errorf("the logout token was issued at %v", token.IssuedAt.UTC())
	}
	l = logout{providerSession: providerSessionID(p.cfg.Issuer, token.SessionID), issued: token.IssuedAt}
	if token.Subject != "" {
		l.user = userID(p.cfg.Issuer, token.Subject)
	}
	return l, true, nil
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
