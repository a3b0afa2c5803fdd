package webapi

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	meetpb "maille/proto/meet"
)

// Bearer returns the pass or token of a request.
func Bearer(r *http.Request) (string, bool) {
	return strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
}

// Invitee returns what the policy needs to know about the holder of a pass or a seat.
func (rt *Router) Invitee(m *meetpb.Meeting, a rights.Attendee, p rights.Proof) rights.Caller {
	return rights.Caller{
		Proved: rights.Invitees, Controls: rt.Decisions.Controls(m), Standing: rt.Decisions.Standing(m, a), Proof: p,
	}
}

// identifyInvitee reads the start of the body first if the link can be in it, so that a meeting which does not exist
// looks like any other.
func (rt *Router) identifyInvitee(c *Call) error {
	if _, hasPass := Bearer(c.R); !hasPass {
		if err := c.readStart(); err != nil {
			return err
		}
	}
	err := rt.identifyByPass(c)
	if err == ErrNotFound && c.isLarge() {
		return errLargeWithoutPass
	}
	return err
}

func (rt *Router) identifyByPass(c *Call) error {
	m, err := rt.LookUp(c.R.PathValue("id"))
	if err != nil {
		return err
	}
	c.Concerns(m)
	if text, ok := Bearer(c.R); ok {
		c.Pass, err = credentials.VerifyPass(m, text, rt.Now())
	} else {
		c.Pass, err = rt.issuePass(c)
	}
	if err != nil {
		return err
	}
	c.account = c.Pass.User
	c.Identity, c.Caller = c.Pass.Identity(m), rt.Invitee(m, c.Pass.Attendee, rt.Checker.OfPass(c.Pass))
	c.Here = rt.RoomOf(c.Controls, c.Standing)
	return nil
}

// IdentifyParticipant accepts the token of any room's participant.
func (rt *Router) IdentifyParticipant(c *Call) error {
	token, _ := Bearer(c.R)
	claims, err := rt.node.Verify(token)
	if err != nil || claims.Video == nil || !claims.Video.RoomJoin || claims.Video.Room == "" {
		return errBadToken
	}
	c.Room, c.Here, c.Identity, c.account = claims.Video.Room, claims.Video.Room, claims.Identity, claims.User
	id, isMeeting := directory.MeetingID(c.Room)
	seat, seated := credentials.SeatOf(claims.Attributes)
	if !isMeeting || !seated {
		c.Proved = rights.Members
		return nil
	}
	m, err := rt.LookUp(id)
	if err != nil {
		return err
	}
	c.Concerns(m)
	c.Pass.Attendee, c.Caller = seat.Attendee, rt.Invitee(m, seat.Attendee, rt.Checker.OfSeat(m, seat))
	if seat.Round != m.Round { // unlike a pass, a token is not signed with the meeting's secret
		return Refusal(rights.Ended)
	}
	return nil
}

// IdentifyAccount accepts every request, and notes whether its sender can own meetings.
func (rt *Router) IdentifyAccount(c *Call) error {
	if c.account = rt.Owner(c); c.account != "" {
		c.Proved = rights.Accounts
	}
	return nil
}

// issuePass returns a new pass for a host, or for a caller who knows the link.
func (rt *Router) issuePass(c *Call) (none credentials.Pass, _ error) {
	m := c.Meeting
	var keys struct{ Link, Host string }
	_ = c.Decode(&keys) // reporting a malformed body here would reveal that the meeting exists
	hasHostKey := directory.Matches(cmp.Or(keys.Host, cookie(c.R, HostCookie)), directory.HostKey(m))
	isHost := hasHostKey || m.Owner != "" && slices.Contains(directory.Hosts(m), rt.Owner(c))
	switch {
	case !isHost && !directory.Matches(keys.Link, directory.LinkKey(m)):
		return none, ErrNotFound
	case keys.Host != "" && !hasHostKey:
		return none, errHostKey
	case hasHostKey:
		rt.RememberHost(c, m)
	}

	p, life := credentials.Pass{Round: m.Round}, credentials.PassLife
	if u := rt.User(c.R); u != nil && (isHost || !rt.removedAsGuest(c)) {
		p.Attendee, life = credentials.UserAttendee(m, rights.User, u.ID), rt.Checker.UserPassLife
		p.Person = credentials.LastingPerson(m, credentials.UserSubject(u.ID))
		p.Name = Truncate(OneLine(cmp.Or(u.Name, u.Email)), NameLimit)
		p.Verified, p.User, p.Session, p.Affiliation = p.Name != "", u.ID, u.Session, credentials.External
		if u.Colleague {
			p.Affiliation = credentials.Colleague
		}
	} else {
		subject := rt.guestSubject(c)
		p.Attendee, p.Person = credentials.NewAttendee(m, rights.Guest, subject), credentials.LastingPerson(m, subject)
	}
	if isHost {
		p.Attendee = p.Attendee.As(rights.Host)
	}
	p.ExpiresS = rt.Now().Add(life).Unix()
	return p, nil
}

func (rt *Router) guestSubject(c *Call) string { return "browser " + rt.browser(c) }

// removedAsGuest reports whether a host has removed the caller's browser, which signing in must not undo.
func (rt *Router) removedAsGuest(c *Call) bool {
	guest := credentials.NewAttendee(c.Meeting, rights.Guest, rt.guestSubject(c))
	return rt.Decisions.Controls(c.Meeting).InForce(rt.Decisions.Standing(c.Meeting, guest).Removal)
}

// AnyoneCreates reports whether browsers own meetings without signing in.
func (rt *Router) AnyoneCreates() bool {
	return rt.node.Config.Dev && rt.node.Config.Meetings.OIDC.Issuer == ""
}

// Owner returns the name under which the caller owns meetings, or "".
func (rt *Router) Owner(c *Call) string {
	if u := rt.User(c.R); u != nil {
		return u.ID
	}
	if rt.AnyoneCreates() {
		return fmt.Sprintf("%s%.12x", directory.BrowserOwnerPrefix, sha256.Sum256([]byte(rt.browser(c))))
	}
	return ""
}
