package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"strconv"
	"strings"
	"time"
)

// RelayCredential returns the username and password that let the holder of c use the TURN server of any node. They
// expire when a token refreshed now would. The format follows draft-uberti-behave-turn-rest-00: the username contains
// the expiry and the user, and the password is an HMAC of the username. Any node can compute the password, because the
// HMAC key is derived from the secret of the token's API key or, if that key is no longer known, from the cluster
// signing key. The user is the same for every session of an identity in a room, because the TURN server's quota applies
// to it.
func (v *Verifier) RelayCredential(c *Claims) (username, password string) {
	ring, key := v.keys(), c.Key
	if ring.relaySecret(key) == "" {
		key = ring.Signer
	}
	var room string
	if c.Video != nil {
		room = c.Video.Room
	}
	// The username is sent in plaintext, so it contains only a keyed hash of the participant's names.
	id := sum(sum([]byte(ring.relaySecret(key)), "maille TURN user"), strconv.Quote(room)+c.Identity)
	user := base64.RawURLEncoding.EncodeToString(id[:9])
	username = strconv.FormatInt(v.now().Add(v.refreshTTL(c)).Unix(), 10) + ":" + user + ":" + key
	return username, relayPassword(ring.relaySecret(key), username)
}

// RelayPassword returns the password for a username issued by RelayCredential, and whether it has expired. It returns
// "" for a username that this cluster did not issue.
func (v *Verifier) RelayPassword(username string) (password string, expired bool) {
	expires, rest, _ := strings.Cut(username, ":")
	_, key, _ := strings.Cut(rest, ":")
	secret := v.keys().relaySecret(key)
	at, err := strconv.ParseInt(expires, 10, 64)
	if err != nil || secret == "" {
		return "", false
	}
	return relayPassword(secret, username), v.now().After(time.Unix(at, 0))
}

func relayPassword(secret, username string) string {
	// Derive a separate key for passwords, so that a password can never be a valid token signature.
	return base64.StdEncoding.EncodeToString(sum(sum([]byte(secret), "maille TURN"), username))
}

func sum(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}
