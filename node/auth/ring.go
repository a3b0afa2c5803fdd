package auth

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// Ring is an immutable snapshot of all keys.
type Ring struct {
	API map[string]APIKey
	// Mesh holds the cluster signing keys, which only nodes know, by ID. A token signed with one of them carries its ID
	// in the kid header, and a token sealed with one in its seal.
	Mesh map[string][]byte
	// Signer is the ID of the key in Mesh that seals or signs refreshed tokens, or empty if there is none.
	Signer string
	// Agreed is true once all nodes know Signer. Until then, Signer is used only for tokens whose API key can no longer
	// sign.
	Agreed bool
}

// APIKey holds the secret and state of an application's API key.
type APIKey struct {
	Secret string
	State  KeyState
	// Successor is the key that replaces this one for the same application, or empty.
	Successor string
	// Added is when `maille keys add` created the key. It is zero for any other key.
	Added time.Time
}

// KeyState determines which tokens of an API key are accepted.
type KeyState uint8

const (
	Valid KeyState = iota
	// Closed rejects new joins. Participants who are already in a meeting can stay until it ends.
	Closed
	// Ended rejects all tokens.
	Ended
)

// Use replaces all keys.
func (v *Verifier) Use(r *Ring) { v.ring.Store(r) }

func (v *Verifier) keys() *Ring {
	if r := v.ring.Load(); r != nil {
		return r
	}
	return &Ring{API: Valids(v.Keys)}
}

// Valids converts a map of secrets into API keys in the Valid state.
func Valids(secrets map[string]string) map[string]APIKey {
	out := make(map[string]APIKey, len(secrets))
	for key, secret := range secrets {
		out[key] = APIKey{Secret: secret}
	}
	return out
}

// Ended reports whether an API key is revoked for everyone, including participants who are already in a meeting.
func (v *Verifier) Ended(key string) bool { return v.keys().API[key].State == Ended }

// Has reports whether an API key is valid.
func (v *Verifier) Has(key string) bool {
	k := v.keys().API[key]
	return k.State == Valid && k.Secret != ""
}

// ValidKeys returns the valid API keys in alphabetical order.
func (v *Verifier) ValidKeys() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v.keys().API)), func(key string) bool { return !v.Has(key) })
}

// Lineage returns an API key followed by its successor, the successor's successor, and so on. It includes revoked keys.
func (v *Verifier) Lineage(key string) (out []string) {
	for api := v.keys().API; key != "" && !slices.Contains(out, key); key = api[key].Successor {
		out = append(out, key)
	}
	return out
}

// RotationWindow is how long after `maille keys add` a key is presumed to be the replacement for an older one. It
// allows for an application that is redeployed once a week.
const RotationWindow = 7 * 24 * time.Hour

// IsNew reports whether `maille keys add` created an API key within the last RotationWindow.
func (v *Verifier) IsNew(key string) bool {
	return v.now().Before(v.keys().API[key].Added.Add(RotationWindow))
}

// errSealOnly means that a token has a valid seal, and that the API secret which signed it is no longer known.
var errSealOnly = errors.New("only the seal can be verified")

// secret returns the secret that a token must be signed with. The staying result is the value for Claims.Staying.
func (r *Ring) secret(p *payload, t *jwt.Token) (secret []byte, staying bool, err error) {
	k, known := r.API[p.Key]
	id, _ := t.Header["kid"].(string)
	sealed, sameSecret := r.unseal(t.Header[sealHeader], k.Secret, t.Raw)
	staying = !known || k.State == Closed
	switch {
	case k.State == Ended:
		return nil, false, &Error{Kind: WithdrawnKey}
	case r.Mesh[id] != nil && p.Key != "":
		return r.Mesh[id], staying, nil
	case sealed && sameSecret: // the signature is still required, because logs often redact only that part of a token
		return []byte(k.Secret), staying, nil
	case sealed:
		return nil, staying, errSealOnly
	case !known || k.State == Valid && k.Secret == "":
		return nil, false, &Error{Kind: UnknownKey}
	case k.State != Valid:
		return nil, false, &Error{Kind: WithdrawnKey}
	}
	return []byte(k.Secret), false, nil
}

// signRefreshed signs a refreshed token of an API key.
func (r *Ring) signRefreshed(key string, t *jwt.Token) (string, error) {
	k, known := r.API[key]
	valid := known && k.State == Valid && k.Secret != ""
	switch {
	case k.State == Ended:
		return "", &Error{Kind: WithdrawnKey}
	case r.Signer != "" && !valid:
		t.Header["kid"] = r.Signer
		return t.SignedString(r.Mesh[r.Signer])
	case !valid:
		return "", &Error{Kind: UnknownKey}
	case r.Signer != "" && r.Agreed:
		unsigned, err := t.SigningString()
		if err != nil {
			return "", err
		}
		t.Header[sealHeader] = r.seal(r.Signer, k.Secret, unsigned)
	}
	return t.SignedString([]byte(k.Secret))
}

// relaySecret returns the secret from which TURN passwords are derived for the given API key or cluster signing key.
func (r *Ring) relaySecret(key string) string {
	if k := r.API[key]; k.State != Ended && k.Secret != "" {
		return k.Secret
	}
	return string(r.Mesh[key])
}
