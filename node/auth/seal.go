package auth

import (
	"crypto/hmac"
	"encoding/base64"
	"strings"
)

// A refreshed token has two verifiers. Applications check its signature with their API secret, as they do for LiveKit's
// tokens. Nodes must accept it even after that secret has been revoked, when whoever has the secret could forge the
// signature. The token's header therefore carries a seal: a MAC of the payload under the cluster signing key. JWT
// libraries ignore header parameters that they do not know (RFC 7515, 4).

// sealHeader is the header parameter that holds the seal, as "cluster key ID.fingerprint.MAC".
const sealHeader = "mailleSeal"

// seal returns the seal of a token that is signed with the given API secret.
func (r *Ring) seal(id, secret, token string) string {
	return r.sealWith(id, r.fingerprint(id, secret), token)
}

func (r *Ring) sealWith(id, fingerprint, token string) string {
	_, rest, _ := strings.Cut(token, ".")
	payload, _, _ := strings.Cut(rest, ".")
	mac := sum(sum(r.Mesh[id], "maille seal"), fingerprint+"."+payload)
	return id + "." + fingerprint + "." + base64.RawURLEncoding.EncodeToString(mac)
}

// fingerprint identifies an API secret. It is keyed, so it does not help to guess the secret.
func (r *Ring) fingerprint(id, secret string) string {
	return base64.RawURLEncoding.EncodeToString(sum(sum(r.Mesh[id], "maille fingerprint"), secret)[:6])
}

// unseal reports whether a token has a valid seal, and if so, whether it was signed with the given API secret.
func (r *Ring) unseal(header any, secret, token string) (sealed, sameSecret bool) {
	seal, _ := header.(string)
	id, rest, _ := strings.Cut(seal, ".")
	fingerprint, _, _ := strings.Cut(rest, ".")
	if r.Mesh[id] == nil || !hmac.Equal([]byte(seal), []byte(r.sealWith(id, fingerprint, token))) {
		return false, false
	}
	return true, fingerprint == r.fingerprint(id, secret)
}
