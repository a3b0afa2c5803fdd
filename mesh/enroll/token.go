package enroll

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
)

const (
	secretLen = 16
	// version is the first byte of every token.
	version  = 1
	fixedLen = 1 + sha256.Size + secretLen
	// maxAddressLen is the maximum length of a DNS name plus a port.
	maxAddressLen = 253 + 6
)

// Token authorises one new node to join.
type Token struct {
	// Issuer is the host:port at which the token can be redeemed.
	Issuer string
	// Fingerprint is the fingerprint of the issuer's CA.
	Fingerprint [sha256.Size]byte
	Secret      [secretLen]byte
}

// ErrToken indicates that a string is not a valid token.
var ErrToken = errors.New("enroll: invalid token; copy the whole command printed by maille node token")

func (t Token) String() string {
	b := append([]byte{version}, t.Fingerprint[:]...)
	b = append(append(b, t.Secret[:]...), t.Issuer...)
	return base64.RawURLEncoding.EncodeToString(b)
}

// ParseToken parses the output of Token.String.
func ParseToken(s string) (t Token, err error) {
	s = strings.TrimSpace(s)
	if len(s) > base64.RawURLEncoding.EncodedLen(fixedLen+maxAddressLen) {
		return t, ErrToken
	}
	b, err := base64.RawURLEncoding.DecodeString(s)
	if err != nil || len(b) <= fixedLen {
		return t, ErrToken
	}
	if b[0] != version {
		return t, fmt.Errorf("enroll: the token was created by a newer version of maille; install that version")
	}
	copy(t.Fingerprint[:], b[1:])
	copy(t.Secret[:], b[1+sha256.Size:])
	t.Issuer = string(b[fixedLen:])
	host, port, err := net.SplitHostPort(t.Issuer)
	if n, e := strconv.ParseUint(port, 10, 16); err != nil || e != nil || n == 0 || host == "" {
		return Token{}, ErrToken
	}
	return t, nil
}
