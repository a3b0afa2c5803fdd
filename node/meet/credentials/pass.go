// Package credentials defines what the meeting service hands out: the pass of a page (pass.go), and the seat in a
// room's token (seat.go). Both say who their holder is, and hold no right that a host can take away. revocation.go ties
// them to the sign-in from which they derive.
package credentials

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"maille/node/meet/directory"
	"maille/node/meet/names"
	"maille/node/meet/rights"
	meetpb "maille/proto/meet"
)

const (
	// PassLife is a working day. The page then gets a new pass with its cookies.
	PassLife = 12 * time.Hour
	// passLimit is several times the length of a pass with the longest name, in bytes.
	passLimit = 4 << 10
	// pseudonymSize holds 80 bits, so nobody can search for a cookie that collides with a co-host's.
	pseudonymSize = 16
)

// The errors of VerifyPass.
var (
	ErrForged  = errors.New("the pass is not one of this meeting")
	ErrExpired = errors.New("the pass has expired")
)

// Pass stands in for the link and the cookies, which a browser does not send to another node's origin. It is signed
// with the meeting's secret, so revoking the link revokes it.
type Pass struct {
	Attendee rights.Attendee `json:"attendee"`
	Name     string          `json:"name,omitempty"`
	Verified bool            `json:"verified,omitempty"` // Name is from the identity provider
	Language string          `json:"language,omitempty"`
	Tab      string          `json:"tab,omitempty"`
	ExpiresS int64           `json:"expires"`
	// Person is a result of LastingPerson. A pass from v1.4.0 has none.
	Person string `json:"person,omitempty"`
	// These fields describe a signed-in user.
	User        string `json:"user,omitempty"`
	Session     string `json:"session,omitempty"`
	Affiliation string `json:"affiliation,omitempty"`
	// WaitingMs and AdmittedMs are when the holder started to wait and was admitted in Round, or 0.
	Round      uint32 `json:"round,omitempty"`
	WaitingMs  int64  `json:"waiting,omitempty"`
	AdmittedMs int64  `json:"admitted,omitempty"`
}

// Sign returns the pass as a bearer credential.
func (p Pass) Sign(m *meetpb.Meeting) string {
	b, _ := json.Marshal(p) // cannot fail for this type
	payload := base64.RawURLEncoding.EncodeToString(b)
	return payload + "." + directory.Derive(m, "pass", payload)
}

// VerifyPass checks a result of Sign.
func VerifyPass(m *meetpb.Meeting, text string, now time.Time) (p Pass, err error) {
	payload, signature, _ := strings.Cut(text, ".")
	if len(text) > passLimit || !directory.Matches(signature, directory.Derive(m, "pass", payload)) {
		return Pass{}, ErrForged
	}
	b, err := base64.RawURLEncoding.DecodeString(payload)
	if err != nil || json.Unmarshal(b, &p) != nil || now.Unix() >= p.ExpiresS {
		return Pass{}, ErrExpired
	}
	if p.Verified {
		p.Name = names.WithoutAddress(p.Name) // v1.4.0 and earlier put addresses there
	}
	return p, nil
}

// Identity returns the holder's identity in the room. Each tab has its own, so that a user can join from two devices.
func (p Pass) Identity(m *meetpb.Meeting) string {
	tab := directory.Derive(m, "tab", fmt.Sprint(p.Attendee, " ", m.Round, " ", p.Tab))
	return string(p.Attendee) + "-" + tab[:pseudonymSize/2]
}

// NewAttendee derives a pseudonym that differs between meetings.
func NewAttendee(m *meetpb.Meeting, kind rights.Role, subject string) rights.Attendee {
	return rights.Attendee(string(kind) + "-" + directory.Derive(m, "attendee", subject)[:pseudonymSize])
}

// LastingPerson returns the pseudonym that NewAttendee derived before the link was first revoked. It is only for
// records: v1.4.0 derives a participant's rights from the current one.
func LastingPerson(m *meetpb.Meeting, subject string) string {
	return directory.DeriveLasting(m, "attendee", subject)[:pseudonymSize]
}

// UserSubject returns the subject of a user's pseudonyms.
func UserSubject(user string) string { return "user " + user }

// UserAttendee is NewAttendee for a user's ID.
func UserAttendee(m *meetpb.Meeting, kind rights.Role, user string) rights.Attendee {
	return NewAttendee(m, kind, UserSubject(user))
}

var attendeePattern = regexp.MustCompile(fmt.Sprintf(`^(host|user|guest|phone)-[a-z2-7]{%d}`, pseudonymSize))

// ParseAttendee returns the attendee with which a browser's identity starts, or "".
func ParseAttendee(identity string) rights.Attendee {
	return rights.Attendee(attendeePattern.FindString(identity))
}
