package sip

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/icholy/digest"

	"maille/node/config"
	"maille/node/sip/siptext"
	"maille/proto/livekit"
	"maille/relay/leaky"
)

// trunk is an inbound SIP trunk.
type trunk struct {
	*livekit.SIPInboundTrunkInfo
	networks []netip.Prefix
}

// trunks merges the trunks from the configuration with those created through the API.
func trunks(own config.SIPTrunks, others []*livekit.SIPInboundTrunkInfo) (out []*trunk) {
	var all []*livekit.SIPInboundTrunkInfo
	for _, t := range own {
		all = append(all, &livekit.SIPInboundTrunkInfo{
			SipTrunkId: t.Name, Name: t.Name, AllowedAddresses: t.Addresses, Numbers: t.Numbers, AuthUsername: t.Username, AuthPassword: t.Password,
		})
	}
	for _, info := range append(all, others...) {
		t := &trunk{SIPInboundTrunkInfo: info}
		for _, a := range info.AllowedAddresses {
			if n, err := config.ParseNetwork(a); err == nil {
				t.networks = append(t.networks, n)
			}
		}
		if len(t.networks) > 0 || t.authenticates() { // entries written by other versions may have neither
			out = append(out, t)
		}
	}
	return out
}

func (t *trunk) authenticates() bool { return t.AuthUsername != "" && t.AuthPassword != "" }

// needsSRTP reports whether an inbound trunk or a dispatch rule forbids unencrypted audio. media.encryption overrides the
// deprecated media_encryption.
func needsSRTP(settings interface {
	GetMedia() *livekit.SIPMediaConfig
	GetMediaEncryption() livekit.SIPMediaEncryption
},
) bool {
	encryption := settings.GetMediaEncryption()
	if m := settings.GetMedia(); m != nil && m.Encryption != nil {
		encryption = *m.Encryption
	}
	return encryption == livekit.SIPMediaEncryption_SIP_MEDIA_ENCRYPT_REQUIRE
}

// allows reports whether the trunk accepts calls from the given address.
func (t *trunk) allows(a netip.Addr) bool {
	return len(t.networks) == 0 || slices.ContainsFunc(t.networks, func(n netip.Prefix) bool { return n.Contains(a) })
}

// lists is stricter than allows, and requires the trunk to list the address explicitly.
func (t *trunk) lists(a netip.Addr) bool { return len(t.networks) > 0 && t.allows(a) }

// trunkOf returns the trunk that matches a call, or nil. Trunks that explicitly list the source address take precedence,
// and then those that list the called number.
func trunkOf(all []*trunk, who caller) (best *trunk) {
	var bestRank []fit
	for _, t := range all {
		if !t.allows(who.address) {
			continue
		}
		rank := []fit{identical, who.calledFit(t.Numbers)}
		if !t.lists(who.address) {
			rank[0] = unlimited
		}
		if rank[1] == excluded || best != nil && slices.Compare(rank, bestRank) >= 0 {
			continue
		}
		if len(t.AllowedNumbers) == 0 || who.through(t).callingFit(t.AllowedNumbers) != excluded {
			best, bestRank = t, rank
		}
	}
	return best
}

// nonceTTL is how long a nonce stays valid. A trunk uses it once, for the call that it was issued for.
const nonceTTL = 30 * time.Second

// authenticator issues and verifies nonces for digest authentication (RFC 8760). Each nonce is bound to one Call-ID, so
// a trunk's credentials cannot be replayed for another call.
type authenticator struct {
	secret   []byte
	failures *leaky.Keyed // by trunk and address
}

const (
	// An address may send passwordBurst wrong passwords for a trunk, and then passwordRate per second. The burst lets an
	// operator correct a typo without being locked out.
	passwordBurst = 20
	passwordRate  = 1.0 / 60
	// passwordSourceLimit caps the memory for the pairs of a trunk and an address whose failures are counted.
	passwordSourceLimit = 10_000
)

func newAuthenticator(secret string) authenticator {
	return authenticator{[]byte(secret), &leaky.Keyed{Rate: passwordRate, Burst: passwordBurst, MaxKeys: passwordSourceLimit}}
}

var (
	errNonce    = errors.New("the nonce has expired or was issued for another call")
	errPassword = errors.New("wrong user name or password")
	errGuessing = errors.New("password not checked: too many wrong passwords from this address")
)

func (a authenticator) nonce(callID string, now time.Time) string {
	at := strconv.FormatInt(now.Unix(), 16)
	h := hmac.New(sha256.New, a.secret)
	h.Write([]byte(at + " " + callID))
	return at + "." + hex.EncodeToString(h.Sum(nil)[:16])
}

func (a authenticator) valid(nonce, callID string, now time.Time) bool {
	text, _, _ := strings.Cut(nonce, ".")
	at, err := strconv.ParseInt(text, 16, 64)
	made := time.Unix(at, 0)
	return err == nil && !now.Before(made) && now.Sub(made) <= nonceTTL && hmac.Equal([]byte(a.nonce(callID, made)), []byte(nonce))
}

func (a authenticator) challenge(t *trunk, callID string, now time.Time) *digest.Challenge {
	realm := siptext.Decode(t.AuthRealm) // a stored realm can contain control characters
	if realm == "" {
		realm = "maille"
	}
	return &digest.Challenge{Realm: realm, Nonce: a.nonce(callID, now), Algorithm: "MD5", QOP: []string{"auth"}}
}

// verify returns nil if the Authorization header proves that an INVITE comes from the trunk. Only failures with a valid
// nonce count against an address, because an attacker who spoofs that address never receives a nonce.
func (a authenticator) verify(t *trunk, header, callID string, from netip.Addr, now time.Time) error {
	c, err := digest.ParseCredentials(header)
	if err != nil || !a.valid(c.Nonce, callID, now) {
		return errNonce
	}
	who := t.SipTrunkId + " " + from.String()
	if a.failures.Exhausted(who, now) {
		return errGuessing
	}
	asked := a.challenge(t, callID, now)
	asked.Nonce = c.Nonce
	if c.QOP == "" { // older systems respond in RFC 2069 style
		asked.QOP = nil
	}
	want, err := digest.Digest(asked, digest.Options{
		Method: "INVITE", URI: c.URI, Username: t.AuthUsername, Password: t.AuthPassword, Cnonce: c.Cnonce, Count: c.Nc,
	})
	if err != nil || !hmac.Equal([]byte(want.Response), []byte(c.Response)) {
		a.failures.Take(who, now)
		return errPassword
	}
	return nil
}
