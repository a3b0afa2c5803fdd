package auth

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const (
	// MaxTokenLen limits a token's length in bytes, and is checked before parsing. It fits the 512 KiB of metadata and
	// 64 KiB of attributes that LiveKit's server accepts, in base64. That server reads up to 1 MiB of HTTP headers.
	MaxTokenLen = 1 << 20

	// Leeway is the allowed clock skew between the token's issuer and the node.
	Leeway = time.Minute

	// MaxLifetime caps a token's validity; a later expiry is clamped to it. This keeps times well within the range of
	// time.Duration.
	MaxLifetime = 100 * 365 * 24 * time.Hour

	// longLifetime is the validity above which a warning is logged, because a leaked token stays valid until its API
	// key is rotated. Some integrators issue tokens that last a year.
	longLifetime = 400 * 24 * time.Hour
)

// Verifier verifies and signs tokens. It is safe for concurrent use as long as its fields are not modified.
type Verifier struct {
	// Keys maps each API key to its secret. It is ignored once Use has been called.
	Keys map[string]string
	// Now is the clock; nil means time.Now.
	Now func() time.Time
	// Log receives one warning per API key that signs tokens valid for more than 400 days. It may be nil.
	Log *slog.Logger

	ring   atomic.Pointer[Ring]
	warned sync.Map // API keys for which the warning has been logged
}

func (v *Verifier) now() time.Time {
	if v.Now != nil {
		return v.Now()
	}
	return time.Now()
}

// FromRequest returns a request's token, from the Authorization header if present and otherwise from the access_token
// query parameter.
func FromRequest(r *http.Request) (string, error) {
	if h := r.Header.Get("Authorization"); h != "" {
		token, ok := strings.CutPrefix(h, "Bearer ")
		if !ok {
			return "", &Error{Kind: Malformed, Detail: `the Authorization header must start with "Bearer "`}
		}
		return token, nil
	}
	token := r.URL.Query().Get("access_token")
	if token == "" {
		return "", &Error{Kind: Missing}
	}
	return token, nil
}

// Verify checks the signature and the time limits of a token and returns its claims. It does
// not check grants; see RequireJoin. Every error is an *Error.
func (v *Verifier) Verify(token string) (*Claims, error) {
	if token == "" {
		return nil, &Error{Kind: Missing}
	}
	if len(token) > MaxTokenLen {
		return nil, &Error{Kind: Malformed, Detail: fmt.Sprintf("it is longer than %d bytes", MaxTokenLen)}
	}
	now := v.now()
	var (
		p       payload
		secret  []byte
		staying bool
	)
	ring := v.keys()
	rules := []jwt.ParserOption{
		jwt.WithValidMethods([]string{"HS256"}),
		jwt.WithExpirationRequired(),
		jwt.WithLeeway(Leeway),
		jwt.WithTimeFunc(func() time.Time { return now }),
	}
	parsed, err := jwt.NewParser(rules...).ParseWithClaims(token, &p, func(t *jwt.Token) (any, error) {
		// A token with an unknown critical extension is invalid (RFC 7515, 4.1.11).
		if _, ok := t.Header["crit"]; ok {
			return nil, &Error{Kind: Malformed, Detail: "its header requires unsupported extensions"}
		}
		var err error
		secret, staying, err = ring.secret(&p, t)
		return secret, err
	})
	if errors.Is(err, errSealOnly) {
		err = jwt.NewValidator(rules...).Validate(&p)
	}
	if err != nil {
		e := classify(err)
		if (e.Kind == WrongSignature || e.Kind == UnknownKey) && len(ring.Mesh) == 0 && namesClusterKey(parsed, &p) {
			e.Temporary, e.Detail = true, "this node has not received the cluster's keys yet; retry"
		}
		return nil, e
	}
	c := p.claims()
	c.Staying = staying
	// Ignoring an invalid configuration would drop its region limit. LiveKit's server rejects such a token too.
	if _, err := c.RoomConfiguration(); err != nil {
		return nil, err
	}
	if latest := now.Add(MaxLifetime); c.Expires.After(latest) {
		c.Expires = latest
	}
	if c.Expires.After(now.Add(longLifetime)) && v.Log != nil {
		if _, warned := v.warned.LoadOrStore(c.Key, true); !warned {
			v.Log.Warn("an API key signs tokens that are valid for more than 400 days; a leaked token stays valid until the key is rotated",
				"key", c.Key, "identity", c.Identity, "expires", c.Expires)
		}
	}
	return c, nil
}

// namesClusterKey reports whether a token claims to be a refreshed one that a cluster signing key has signed or sealed.
func namesClusterKey(t *jwt.Token, p *payload) bool {
	return t != nil && (p.Session != nil || p.Moved) && (t.Header["kid"] != nil || t.Header[sealHeader] != nil)
}

func classify(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	switch {
	case errors.Is(err, jwt.ErrTokenRequiredClaimMissing):
		return &Error{Kind: Malformed, Detail: "it never expires; the exp claim is required", Err: err}
	case errors.Is(err, jwt.ErrTokenExpired):
		return &Error{Kind: Expired, Err: err}
	case errors.Is(err, jwt.ErrTokenNotValidYet):
		return &Error{Kind: NotYetValid, Err: err}
	case errors.Is(err, jwt.ErrTokenSignatureInvalid):
		return &Error{Kind: WrongSignature, Err: err}
	default:
		return &Error{Kind: Malformed, Err: err}
	}
}

// payload is the JSON payload of a token.
type payload struct {
	Claims
	NotBefore *jwt.NumericDate `json:"nbf,omitempty"`
	ExpiresAt *jwt.NumericDate `json:"exp,omitempty"`
	IssuedAt  *jwt.NumericDate `json:"iat,omitempty"`
	SIP       *sipGrants       `json:"sip,omitempty"`
}

// UnmarshalJSON rejects an object with a duplicate name, because parsers disagree on which value wins (RFC 8725, 2.6).
func (p *payload) UnmarshalJSON(b []byte) error {
	if err := uniqueNames(json.NewDecoder(bytes.NewReader(b)), true); err != nil {
		return err
	}
	type plain payload
	return json.Unmarshal(b, (*plain)(p))
}

// These methods implement jwt.Claims.

func (p *payload) GetExpirationTime() (*jwt.NumericDate, error) { return p.ExpiresAt, nil }
func (p *payload) GetIssuedAt() (*jwt.NumericDate, error)       { return nil, nil }
func (p *payload) GetNotBefore() (*jwt.NumericDate, error)      { return p.NotBefore, nil }
func (p *payload) GetIssuer() (string, error)                   { return p.Key, nil }
func (p *payload) GetSubject() (string, error)                  { return p.Identity, nil }

// GetAudience returns no audience. Some backends set one, and LiveKit's server ignores it.
func (p *payload) GetAudience() (jwt.ClaimStrings, error) { return nil, nil }

func (p *payload) claims() *Claims {
	c := &p.Claims
	c.Expires = p.ExpiresAt.Time
	if p.NotBefore != nil {
		c.NotBefore = p.NotBefore.Time
	}
	if p.IssuedAt != nil {
		c.Issued = p.IssuedAt.Time
	}
	if p.SIP != nil {
		if c.Video == nil {
			c.Video = new(Grants)
		}
		c.Video.SIPAdmin, c.Video.SIPCall = p.SIP.Admin, p.SIP.Call
	}
	c.Identity = cmp.Or(c.Identity, c.ID)
	// Some backends write JSON null for "not set", which decodes to "".
	maps.DeleteFunc(c.Attributes, func(_, value string) bool { return value == "" })
	return c
}

// uniqueNames reads one JSON value and fails on an object with two equal names. With fold,
// names that differ only in case are equal too, because encoding/json decodes both into the same
// struct field; the keys of a map such as attributes may differ in case. encoding/json has
// already parsed the value, and it limits the depth of the recursion.
func uniqueNames(d *json.Decoder, fold bool) error {
	t, err := d.Token()
	if err != nil {
		return err
	}
	open, ok := t.(json.Delim)
	if !ok {
		return nil
	}
	seen := map[string]bool{}
	inner := false
	for d.More() {
		if open == '{' {
			t, err := d.Token()
			if err != nil {
				return err
			}
			name, _ := t.(string)
			if fold {
				name = strings.ToLower(name)
			}
			if seen[name] {
				return fmt.Errorf("name %q appears twice", name)
			}
			seen[name] = true
			inner = fold && name == "video"
		}
		if err := uniqueNames(d, inner); err != nil {
			return err
		}
	}
	_, err = d.Token()
	return err
}
