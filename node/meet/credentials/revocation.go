package credentials

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/base64"
	"time"

	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/signin"
	meetpb "maille/proto/meet"
)

func sealer(m *meetpb.Meeting) cipher.AEAD {
	key := sha256.Sum256([]byte(directory.Derive(m, "sign-in", "")))
	block, _ := aes.NewCipher(key[:])              // the size is valid
	aead, _ := cipher.NewGCMWithRandomNonce(block) // cannot fail for AES
	return aead
}

// SealSignIn encrypts the key of a session, which may be "". Other participants can read a seat, and the key would let
// them recognize the user in other meetings.
func SealSignIn(m *meetpb.Meeting, session string) string {
	if session == "" {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(sealer(m).Seal(nil, nil, []byte(session), nil))
}

// Session returns the key of the session from which a seat derives, or "".
func (s Seat) Session(m *meetpb.Meeting) string {
	sealed, err := base64.RawURLEncoding.DecodeString(s.SignIn)
	if err != nil || s.SignIn == "" {
		return ""
	}
	session, _ := sealer(m).Open(nil, nil, sealed, nil) // fails after the link was revoked, which ends the seat too
	return string(session)
}

// Checker turns credentials into proofs for package rights.
type Checker struct {
	SignIn *signin.Service
	// UserPassLife is how long a signed-in user's pass is valid.
	UserPassLife time.Duration
}

// OfPass returns what a verified pass proves.
func (k Checker) OfPass(p Pass) rights.Proof {
	return rights.Proof{
		AdmittedMs: p.AdmittedMs, Round: p.Round, Colleague: p.Affiliation == Colleague,
		Revoked: k.SignIn.Ended(p.Session),
	}
}

// OfSeat returns what a seat proves.
func (k Checker) OfSeat(m *meetpb.Meeting, s Seat) rights.Proof {
	return rights.Proof{
		AdmittedMs: s.AdmittedMs, Round: s.Round, Colleague: s.Affiliation == Colleague,
		Revoked: k.SignIn.Ended(s.Session(m)),
	}
}
