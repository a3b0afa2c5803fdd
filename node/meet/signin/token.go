package signin

import (
	"context"
	"crypto/sha512"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"
	"golang.org/x/oauth2"
)

// tokenAgeLimit is how far the issue time of an ID token may be from now. It allows for clock skew.
const tokenAgeLimit = 10 * time.Minute

var algorithms = []string{
	oidc.RS256, oidc.RS384, oidc.RS512, oidc.ES256, oidc.ES384, oidc.ES512, oidc.PS256, oidc.PS384, oidc.PS512, oidc.EdDSA,
	string(jose.HS256), string(jose.HS384), string(jose.HS512),
}

// keySet adds HMAC, which ProConnect and LemonLDAP::NG use, to go-oidc's algorithms. Its key is the client secret and never a
// published key (OpenID Connect Core, 10.1).
type keySet struct {
	published oidc.KeySet
	secret    string
}

func (k keySet) VerifySignature(ctx context.Context, token string) ([]byte, error) {
	if signed, err := jose.ParseSignedCompact(token, []jose.SignatureAlgorithm{jose.HS256, jose.HS384, jose.HS512}); err == nil {
		// go-jose refuses a key that is shorter than the hash, but providers use one. HMAC pads it with zeros anyway
		// (RFC 2104). ID tokens come straight from the provider, so a guessed secret can only forge logouts.
		return signed.Verify(append([]byte(k.secret), make([]byte, max(0, sha512.Size-len(k.secret)))...))
	}
	return k.published.VerifySignature(ctx, token)
}

// identity is a verified ID token.
type identity struct {
	token  string
	issued time.Time
	// providerSession is a result of providerSessionID.
	providerSession string
	claims          claims   // including those from userinfo
	notes           []string // for an operator who tests the sign-in
}

// redeem exchanges an authorization code for the user's identity.
func (p *provider) redeem(ctx context.Context, a attempt, code, callback string) (*identity, error) {
	d, err := p.discover()
	if err != nil {
		return nil, err
	}
	tokens, err := p.exchange(ctx, d, callback, a, code)
	if err != nil {
		return nil, err
	}
	raw, _ := tokens.Extra("id_token").(string)
	id, err := p.verify(ctx, d, raw, a.nonce())
	if err != nil {
		return nil, err
	}
	if p.addRoles(ctx, d, tokens.AccessToken, id.claims); d.UserInfoURL == "" {
		return id, nil
	}
	info, err := p.userInfo(ctx, d, tokens)
	if errors.Is(err, errUserInfoRefused) {
		id.notes = append(id.notes, err.Error())
		return id, nil
	}
	if err != nil {
		return nil, fmt.Errorf("userinfo: %w", err)
	}
	if info.text("sub") != id.claims.text("sub") {
		return nil, errors.New("userinfo describes another user")
	}
	id.claims.merge(info)
	return id, nil
}

// addRoles copies Keycloak's roles, which by default are only in the access token. Other providers' tokens may be opaque,
// or signed for another party.
func (p *provider) addRoles(ctx context.Context, d *discovery, accessToken string, into claims) {
	var c claims
	signed, err := jose.ParseSignedCompact(accessToken, []jose.SignatureAlgorithm{jose.RS256, jose.RS512, jose.PS256, jose.ES256, jose.EdDSA})
	if err != nil || json.Unmarshal(signed.UnsafePayloadWithoutVerification(), &c) != nil || c.text("azp") != p.cfg.ClientID || c.text("sub") != into.text("sub") {
		return
	}
	for _, name := range []string{"realm_access", "resource_access"} {
		if c[name] == nil || into[name] != nil {
			continue
		}
		if _, err := d.keys.VerifySignature(ctx, accessToken); err == nil {
			into[name] = c[name]
		}
	}
}

// errUserInfoRefused is how AD FS answers a token that was issued for another resource.
var errUserInfoRefused = errors.New("the provider refuses the userinfo request, so only the ID token's claims are used")

func (p *provider) exchange(
	ctx context.Context, d *discovery, callback string, a attempt, code string,
) (*oauth2.Token, error) {
	client := p.oauth(d, callback)
	var options []oauth2.AuthCodeOption
	if !p.cfg.DisablePKCE {
		options = append(options, oauth2.VerifierOption(a.verifier()))
	}
	ctx = oidc.ClientContext(ctx, d.client)
	tokens, err := client.Exchange(ctx, code, options...)
	if rejectsClient(err) && client.Endpoint.AuthStyle == oauth2.AuthStyleInHeader {
		// Discovery does not say which method this client was registered with. oauth2.AuthStyleAutoDetect would retry
		// after any error, and hide the first.
		client.Endpoint.AuthStyle = oauth2.AuthStyleInParams
		tokens, err = client.Exchange(ctx, code, options...)
	}
	switch _, outage := errors.AsType[*url.Error](err); {
	case err == nil:
		p.rejected.Store(nil)
		p.issued.Store(true)
	case rejectsClient(err):
		p.rejected.Store(new(time.Now()))
	case outage:
		err = fmt.Errorf("%w: %w", errUnavailable, err)
	default:
		if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
			err = fmt.Errorf("%w%s", err, p.suspectPKCE(refusal.ErrorCode))
		}
	}
	return tokens, err
}

// rejectsClient reports whether client authentication failed (RFC 6749, 5.2).
func rejectsClient(err error) bool {
	refusal, ok := errors.AsType[*oauth2.RetrieveError](err)
	return ok && (refusal.ErrorCode == "invalid_client" || refusal.ErrorCode == "unauthorized_client")
}

// verify follows OpenID Connect Core, 3.1.3.7. go-oidc checks the signature, issuer, audience and expiry.
func (p *provider) verify(ctx context.Context, d *discovery, raw, nonce string) (*identity, error) {
	token, err := oidc.NewVerifier(p.cfg.Issuer, d.keys, &oidc.Config{ClientID: p.cfg.ClientID, SupportedSigningAlgs: algorithms}).Verify(ctx, raw)
	if err != nil {
		return nil, err
	}
	var c claims
	if err := token.Claims(&c); err != nil {
		return nil, err
	}
	switch {
	case token.Nonce != nonce:
		return nil, errors.New("the ID token belongs to another attempt")
	case c.text("sub") == "":
		return nil, errors.New("the ID token has no subject")
	case (len(token.Audience) > 1 || c["azp"] != nil) && c.text("azp") != p.cfg.ClientID:
		return nil, errors.New("the ID token was issued to another client")
	case time.Since(token.IssuedAt).Abs() > tokenAgeLimit:
		return nil, fmt.Errorf("the ID token was issued at %v; check the clocks of this node and the provider", token.IssuedAt)
	}
	p.proven.Store(&d.keys)
	session := providerSessionID(p.cfg.Issuer, c.text("sid"))
	return &identity{token: raw, issued: token.IssuedAt, providerSession: session, claims: c}, nil
}

// userInfo replaces go-oidc's, which supports no HS256 and does not check for whom a signed response is meant.
func (p *provider) userInfo(ctx context.Context, d *discovery, tokens *oauth2.Token) (c claims, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, d.UserInfoURL, nil)
	if err != nil {
		return nil, err
	}
	tokens.SetAuthHeader(request)
	resp, err := d.client.Do(request)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errUnavailable, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusUnauthorized || resp.StatusCode == http.StatusForbidden {
		return nil, errUserInfoRefused
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("status %d", resp.StatusCode)
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, err
	}
	mediaType, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type"))
	signed := mediaType == "application/jwt"
	if signed {
		if body, err = d.keys.VerifySignature(ctx, strings.TrimSpace(string(body))); err != nil {
			return nil, err
		}
	}
	if err := json.Unmarshal(body, &c); err != nil {
		return nil, err
	}
	if signed && (c["iss"] != nil && c.text("iss") != p.cfg.Issuer || c["aud"] != nil && !c.has("aud", p.cfg.ClientID)) {
		return nil, errors.New("the response comes from another issuer, or is meant for another client")
	}
	return c, nil
}
