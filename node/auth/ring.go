package auth

import (
	"maps"
	"slices"
	"time"
)

// Ring is an immutable snapshot of all keys.
type Ring struct {
	API map[string]APIKey
	// Mesh holds the cluster signing keys, which only nodes know, by ID. A token signed with one of them carries its ID
	// in the kid header.
	Mesh map[string][]byte
	// Signer is the ID of the key in Mesh that signs refreshed tokens, or empty if there is none.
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

// secret returns the secret that a token must be signed with. The staying result is the value for Claims.Staying.
func (r *Ring) secret(p *payload, kid any) (secret []byte, staying bool, err error) {
	k, known := r.API[p.Key]
	if id, ok := kid.(string); ok && r.Mesh[id] != nil && p.Key != "" {
		if k.State == Ended {
			return nil, false, &Error{Kind: WithdrawnKey}
		}
		return r.Mesh[id], !known || k.State == Closed, nil
	}
	switch {
	case !known || k.State == Valid && k.Secret == "":
		return nil, false, &Error{Kind: UnknownKey}
	case k.State != Valid:
		return nil, false, &Error{Kind: WithdrawnKey}
	}
	return []byte(k.Secret), false, nil
}

// signer returns the key ID and secret for signing the refreshed tokens of an API key.
func (r *Ring) signer(key string) (kid string, secret []byte, err error) {
	k, known := r.API[key]
	valid := known && k.State == Valid
	switch {
	case k.State == Ended:
		return "", nil, &Error{Kind: WithdrawnKey}
	case r.Signer != "" && (r.Agreed || !valid):
		return r.Signer, r.Mesh[r.Signer], nil
	case !valid:
		return "", nil, &Error{Kind: UnknownKey}
	}
	return "", []byte(k.Secret), nil
}

// relaySecret returns the secret from which TURN passwords are derived for the given API key or cluster signing key.
func (r *Ring) relaySecret(key string) string {
	if k := r.API[key]; k.State != Ended && k.Secret != "" {
		return k.Secret
	}
	return string(r.Mesh[key])
}
