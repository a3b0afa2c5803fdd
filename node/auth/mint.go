package auth

import (
	"errors"
	"fmt"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const (
	// DevKey and DevSecret are the key pair of LiveKit's development mode.
	DevKey    = "devkey"
	DevSecret = "secret"

	// MinSecretLen is the minimum secret length for HS256 in bytes, which is the size of the hash (RFC 7518, 3.2).
	MinSecretLen = 32

	// DefaultTTL is the default validity of tokens in LiveKit's server SDKs.
	DefaultTTL = 6 * time.Hour

	// minRefreshTTL is the minimum validity of a refreshed token. Nodes refresh tokens every 5 minutes, so a client can
	// miss one refresh.
	minRefreshTTL = 10 * time.Minute

	// maxRefreshLen limits the length of a refreshed token, in bytes. Most proxies reject longer header lines.
	maxRefreshLen = 16 << 10
)

// CheckKeys returns an error if there are no keys, if a secret is too short, or if the development key pair is used
// without allowDevKeys.
func CheckKeys(keys map[string]string, allowDevKeys bool) error {
	if len(keys) == 0 {
		return errors.New("no API keys: configure at least one key and secret")
	}
	for key, secret := range keys {
		switch {
		case key == "":
			return errors.New("an API key is empty")
		case key == DevKey && secret == DevSecret:
			if !allowDevKeys {
				return fmt.Errorf("API key %q is the public development key: it is allowed only in development mode on loopback", key)
			}
		case len(secret) < MinSecretLen:
			return fmt.Errorf("the secret of API key %q is too short: %d bytes, need at least %d", key, len(secret), MinSecretLen)
		}
	}
	return nil
}

// Mint signs a token with the claims c that is valid for ttl, starting now. It ignores c.Key, c.NotBefore and
// c.Expires.
func Mint(key, secret string, c *Claims, ttl time.Duration) (string, error) {
	return mint(key, signWith(secret), c, time.Now(), ttl)
}

// Mint signs a token with one of the verifier's API keys, as the application that owns the key would.
func (v *Verifier) Mint(key string, c *Claims, ttl time.Duration) (string, error) {
	k, ok := v.keys().API[key]
	if !ok || k.State != Valid {
		return "", &Error{Kind: UnknownKey}
	}
	return mint(key, signWith(k.Secret), c, v.now(), ttl)
}

// Refresh signs c again for LiveKit's refresh_token message. Clients reconnect with the latest token that they
// received, and a meeting can outlast the original token.
//
// The token is signed with its API secret and sealed with the cluster signing key, so that it outlives its API key; see
// seal.go. It expires when the old one does, but no sooner than 10 minutes from now. If it would be longer than
// maxRefreshLen, Refresh drops the metadata, then the attributes, and sets Session.Omitted.
func (v *Verifier) Refresh(c *Claims) (token string, err error) {
	ttl := v.refreshTTL(c)
	short := *c
	sign := func() (string, error) {
		return mint(c.Key, func(t *jwt.Token) (string, error) { return v.keys().signRefreshed(c.Key, t) }, &short, v.now(), ttl)
	}
	token, err = sign()
	for _, omit := range []func(){
		func() { short.Metadata = "" },
		func() { short.Attributes = nil },
	} {
		if len(token) <= maxRefreshLen && !errors.Is(err, errTooLong) {
			return token, err
		}
		omit()
		if c.Session != nil {
			short.Session = new(*c.Session)
			short.Session.Omitted = true
		}
		token, err = sign()
	}
	return token, err
}

// refreshTTL returns how long a token refreshed from c is valid.
func (v *Verifier) refreshTTL(c *Claims) time.Duration {
	return max(minRefreshTTL, c.Expires.Sub(v.now()))
}

// Long reports whether metadata and attributes are large enough that Refresh may omit them. The threshold allows for
// the other claims and for base64, which makes a token a third longer than its claims.
func Long(metadata string, attributes map[string]string) bool {
	size := len(metadata)
	for k, v := range attributes {
		size += len(k) + len(v)
	}
	return size > maxRefreshLen/2
}

var errTooLong = fmt.Errorf("token exceeds the maximum length of %d bytes", MaxTokenLen)

// signer returns the signed form of a token. It may add header parameters.
type signer func(*jwt.Token) (string, error)

func signWith(secret string) signer {
	return func(t *jwt.Token) (string, error) { return t.SignedString([]byte(secret)) }
}

func mint(key string, sign signer, c *Claims, now time.Time, ttl time.Duration) (string, error) {
	p := &payload{Claims: *c, NotBefore: jwt.NewNumericDate(now), ExpiresAt: jwt.NewNumericDate(now.Add(ttl))}
	p.Key = key
	if v := c.Video; v != nil && (v.SIPAdmin || v.SIPCall) {
		p.SIP = &sipGrants{Admin: v.SIPAdmin, Call: v.SIPCall}
	}
	token, err := sign(jwt.NewWithClaims(jwt.SigningMethodHS256, p))
	if err != nil {
		return "", fmt.Errorf("sign token for %q: %w", c.Identity, err)
	}
	if len(token) > MaxTokenLen {
		return "", fmt.Errorf("sign token for %q: %w", c.Identity, errTooLong)
	}
	return token, nil
}
