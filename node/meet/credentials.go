package meet

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"maille/node/meet/admission"
	"maille/node/meet/directory"
	meetpb "maille/proto/meet"
)

const (
	// browserCookie is a random value by which the service recognizes a guest after a reload.
	browserCookie = "maille-browser"
	// hostCookie holds the key of a host link. Its path is that of the meeting's routes.
	hostCookie = "maille-host"
	// cookieLife counts from the last use, and covers a monthly meeting across the summer.
	cookieLife = 90 * 24 * time.Hour
	// passLife is a working day. The page then gets a new pass with its cookies.
	passLife = 12 * time.Hour
	// passLimit is several times the length of a pass with the longest name, in bytes.
	passLimit = 4 << 10
	// pseudonymSize holds 80 bits, so nobody can search for a cookie that collides with a co-host's.
	pseudonymSize = 16
	// sourceBitsIPv6 is the prefix that providers commonly delegate to one customer (RFC 6177).
	sourceBitsIPv6 = 56
	// userSubject precedes the ID from which a user's pseudonym is derived.
	userSubject = "user "
	// browserOwnerPrefix starts the owner of a meeting in development mode.
	browserOwnerPrefix = "browser-"
)

// pass stands in for the link and the cookies, which a browser does not send to another node's origin. It is signed with
// the meeting's secret, so revoking the link revokes it. It holds no right that a host can take away.
type pass struct {
	Attendee admission.Attendee `json:"attendee"`
	Name     string             `json:"name,omitempty"`
	Verified bool               `json:"verified,omitempty"` // Name is from the identity provider
	Language string             `json:"language,omitempty"`
	Tab      string             `json:"tab,omitempty"`
	ExpiresS int64              `json:"expires"`
	// These fields describe a signed-in user. The pass ends with the session.
	User        string `json:"user,omitempty"`
	Session     string `json:"session,omitempty"`
	Affiliation string `json:"affiliation,omitempty"`
	// WaitingMs and AdmittedMs are when the holder started to wait and was admitted in Round, or 0.
	Round      uint32 `json:"round,omitempty"`
	WaitingMs  int64  `json:"waiting,omitempty"`
	AdmittedMs int64  `json:"admitted,omitempty"`
}

func (p pass) proof() admission.Proof {
	return admission.Proof{AdmittedMs: p.AdmittedMs, Colleague: p.Affiliation == colleague}
}

func (p pass) sign(m *meetpb.Meeting) string {
	b, _ := json.Marshal(p) // cannot fail for this type
	payload := base64.RawURLEncoding.EncodeToString(b)
	return payload + "." + directory.Derive(m, "pass", payload)
}

func verifyPass(m *meetpb.Meeting, text string, now time.Time) (p pass, err error) {
	payload, signature, _ := strings.Cut(text, ".")
	if len(text) > passLimit || !directory.Matches(signature, directory.Derive(m, "pass", payload)) {
		return pass{}, errNotFound
	}
	b, err := base64.RawURLEncoding.DecodeString(payload)
	if err != nil || json.Unmarshal(b, &p) != nil || now.Unix() >= p.ExpiresS {
		return pass{}, errPassExpired
	}
	return p, nil
}

// identity returns the holder's identity in the room. Each tab has its own, so that a user can join from two devices.
func (p pass) identity(m *meetpb.Meeting) string {
	return string(p.Attendee) + "-" + directory.Derive(m, "tab", fmt.Sprint(p.Attendee, " ", m.Round, " ", p.Tab))[:pseudonymSize/2]
}

// newAttendee derives a pseudonym that differs between meetings.
func newAttendee(m *meetpb.Meeting, kind admission.Role, subject string) admission.Attendee {
	return admission.Attendee(string(kind) + "-" + directory.Derive(m, "attendee", subject)[:pseudonymSize])
}

var attendeePattern = regexp.MustCompile(fmt.Sprintf(`^(host|user|guest|phone)-[a-z2-7]{%d}`, pseudonymSize))

// parseAttendee returns the attendee with which a browser's identity starts, or "".
func parseAttendee(identity string) admission.Attendee {
	return admission.Attendee(attendeePattern.FindString(identity))
}

func bearer(r *http.Request) (string, bool) {
	return strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
}

// identify returns the caller's pass, or a new one for a host or a caller who knows the link.
func (s *Service) identify(c *call) (pass, error) {
	m := c.meeting
	if text, ok := bearer(c.r); ok {
		p, err := verifyPass(m, text, s.now())
		if s.signIn.Ended(p.Session) {
			return pass{}, errPassExpired
		}
		return p, err
	}
	var keys struct{ Link, Host string }
	_ = c.decode(&keys) // reporting a malformed body here would reveal that the meeting exists
	hasHostKey := directory.Matches(cmp.Or(keys.Host, cookie(c.r, hostCookie)), directory.HostKey(m))
	isHost := hasHostKey || m.Owner != "" && slices.Contains(directory.Hosts(m), s.owner(c))
	switch {
	case !isHost && !directory.Matches(keys.Link, directory.LinkKey(m)):
		return pass{}, errNotFound
	case keys.Host != "" && !hasHostKey:
		return pass{}, errHostKey
	case hasHostKey:
		s.rememberHost(c, m)
	}

	p, kind, subject, life := pass{Round: m.Round}, admission.Guest, "", passLife
	if u := s.user(c.r); u != nil && (isHost || !s.removedAsGuest(c)) {
		kind, subject, life = admission.User, userSubject+u.ID, min(life, time.Duration(s.cfg.OIDC.SessionS)*time.Second)
		p.Name = truncate(oneLine(cmp.Or(u.Name, u.Email)), nameLimit)
		p.Verified, p.User, p.Session, p.Affiliation = p.Name != "", u.ID, u.Session, external
		if u.Colleague {
			p.Affiliation = colleague
		}
	} else {
		subject = "browser " + s.browser(c)
	}
	if isHost {
		kind = admission.Host
	}
	p.Attendee, p.ExpiresS = newAttendee(m, kind, subject), s.now().Add(life).Unix()
	return p, nil
}

// removedAsGuest reports whether a host has removed the caller's browser, which signing in must not undo.
func (s *Service) removedAsGuest(c *call) bool {
	guest := newAttendee(c.meeting, admission.Guest, "browser "+s.browser(c))
	return s.decisions.controls(c.meeting).InForce(s.decisions.standing(c.meeting, guest).Removal)
}

// anyoneCreates reports whether browsers own meetings without signing in.
func (s *Service) anyoneCreates() bool { return s.deps.Config.Dev && s.cfg.OIDC.Issuer == "" }

// owner returns the name under which the caller owns meetings, or "".
func (s *Service) owner(c *call) string {
	if u := s.user(c.r); u != nil {
		return u.ID
	}
	if s.anyoneCreates() {
		return fmt.Sprintf("%s%.12x", browserOwnerPrefix, sha256.Sum256([]byte(s.browser(c))))
	}
	return ""
}

// browser returns the value of browserCookie, which it sets if necessary.
func (s *Service) browser(c *call) string {
	name := browserCookie
	if s.secure(c.r) { // the prefix keeps other hosts of the same domain from planting a known value
		name = "__Host-" + name
	}
	if c.browser = cmp.Or(c.browser, cookie(c.r, name)); c.browser == "" {
		c.browser = rand.Text()
		s.setCookie(c, name, c.browser, "/", cookieLife)
	}
	return c.browser
}

func (s *Service) rememberHost(c *call, m *meetpb.Meeting) {
	s.setCookie(c, hostCookie, directory.HostKey(m), meetingsPath+"/"+m.Id, cookieLife)
}

// forgetHost is for a shared computer.
func (s *Service) forgetHost(c *call) (any, error) {
	id := c.r.PathValue("id")
	if !directory.ValidID(id) {
		return nil, errNotFound
	}
	s.setCookie(c, hostCookie, "", meetingsPath+"/"+id, -time.Second)
	return nil, nil
}

func cookie(r *http.Request, name string) string {
	if c, err := r.Cookie(name); err == nil {
		return c.Value
	}
	return ""
}

func (s *Service) setCookie(c *call, name, value, path string, life time.Duration) {
	http.SetCookie(c.w, &http.Cookie{
		Name: name, Value: value, Path: path, MaxAge: int(life.Seconds()),
		HttpOnly: true, Secure: s.secure(c.r), SameSite: http.SameSiteStrictMode,
	})
}

// source names what the caller cannot multiply at will: an account, or else an address.
func (c *call) source() string {
	if c.pass.Attendee.Kind() == admission.User {
		return string(c.pass.Attendee)
	}
	if addr, _ := netip.ParseAddr(c.address); addr.Is6() {
		return netip.PrefixFrom(addr, sourceBitsIPv6).Masked().String()
	}
	return c.address
}
