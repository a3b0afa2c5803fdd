package admission

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"maille/node/auth"
	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/signal"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// meetingOf returns the meeting in which a seat is still valid. Its error is webapi.ErrUnavailable if this node is
// behind.
func (s *Service) meetingOf(id string, seat credentials.Seat) (*meetpb.Meeting, error) {
	switch m := s.api.Directory.Get(id); {
	case m == nil && s.api.Directory.Deleted(id):
		return nil, webapi.ErrNotFound
	case seat.Round < m.GetRound():
		return nil, webapi.Refusal(rights.Ended)
	case m == nil || seat.Round > m.Round:
		return nil, webapi.ErrUnavailable
	default:
		return m, nil
	}
}

// CheckJoin refuses a token of the meeting service whose holder may no longer enter. Otherwise it replaces the role and
// permissions in j with the current ones. It ignores all other tokens, except in an encrypted meeting.
func (s *Service) CheckJoin(j *signal.Join) error {
	id, isMeeting := directory.MeetingID(j.Room)
	seat, seated := credentials.SeatOf(j.Claims.Attributes)
	if isMeeting && directory.Encrypted(id) {
		if err := checkEncryptingClient(j, seated); err != nil {
			return err
		}
	}
	if !isMeeting || !seated {
		return nil
	}
	refuse := func(why error) error {
		s.api.Metrics.Count(webapi.EventTokenRefused)
		return &signal.Error{Status: http.StatusForbidden, Text: why.Error()}
	}
	m, err := s.meetingOf(id, seat)
	if err == webapi.ErrUnavailable {
		return signal.Unavailable("this node has not received the meeting's latest state; retry", nil)
	} else if err != nil {
		return refuse(err)
	}
	c := s.api.Invitee(m, seat.Attendee, s.api.Checker.OfSeat(m, seat))
	decide := func(p rights.Proof) rights.Verdict { return c.Controls.Decide(c.Standing, p, s.api.Now()) }
	proof := c.Proof
	if session := j.Claims.Session; session != nil {
		proof.JoinedMs, proof.SeenMs, proof.Resuming = session.Joined, j.Claims.NotBefore.UnixMilli(), j.Reconnect
	}
	if move := s.api.Decisions.RecentMove(m, seat.Attendee); move != nil {
		proof.JoinedMs, proof.SeenMs = move.SinceMs, max(proof.SeenMs, cmp.Or(move.ArrivedMs, rights.Connected))
	}
	if err := webapi.Refusal(decide(proof)); err != nil {
		return refuse(err)
	}
	// Sometimes only the token proves that its holder was present at a lock. That proof would end with the session. A
	// request to resume proves nothing yet, because the session may have ended before the lock.
	proof.Resuming = false
	if decide(proof) == rights.Admitted && decide(c.Proof) != rights.Admitted {
		if err := s.api.Decisions.NotePresence(c.Controls, seat.Attendee); err != nil {
			s.opts.Log.Warn("a participant of a locked meeting cannot rejoin", "room", j.Room, "err", err)
		}
	}
	if since := c.Controls.AdmittedSince(c.Standing, c.Proof, s.api.Now()); since != 0 && !j.Reconnect {
		j.Admitted = s.opts.Now().Add(-max(0, s.api.Now().Sub(time.UnixMilli(since))))
	}
	s.api.Decisions.NoteSidelined(c.Controls, &c.Standing)
	j.Claims = j.Claims.Clone()
	credentials.Grant(j.Claims, c.Controls, c.Standing)
	credentials.DescribeCompanion(j.Claims.Attributes, s.api.Decisions.Companion(c.Controls, j.Claims.Identity))
	j.Amend = func(p *livekit.ParticipantInfo) {
		p.Name = credentials.HideAddress(p.Name, p.Attributes)
		credentials.Describe(p.Attributes, c.Controls, c.Standing)
		credentials.DropLoweredHand(p.Attributes, c.Standing)
		credentials.Permit(p.Permission, c.Controls, c.Standing)
	}
	s.opts.Joining(j.Room)
	return nil
}

// Redirects reports whether a joining participant belongs in another room of their meeting. It must follow CheckJoin. A
// session that resumes is moved afterwards, like any other.
func (s *Service) Redirects(j *signal.Join) bool {
	return !j.Reconnect && s.api.BelongsElsewhere(j.Room, j.Claims.Attributes)
}

// Redirect returns a token for that room. mutes are added to its auth.Claims.Muted.
func (s *Service) Redirect(j *signal.Join, mutes []string) (token string, _ error) {
	id, _ := directory.MeetingID(j.Room)
	seat, _ := credentials.SeatOf(j.Claims.Attributes)
	m, err := s.meetingOf(id, seat)
	if err != nil {
		return "", signal.Unavailable("the meeting has just changed; retry", nil)
	}
	c, claims := s.api.Invitee(m, seat.Attendee, rights.Proof{}), j.Claims.Clone()
	claims.Session, claims.Moved, claims.Muted = nil, false, slices.Concat(claims.Muted, mutes)
	claims.Video = claims.Video.MovedTo(s.api.RoomOf(c.Controls, c.Standing))
	limitRegions(claims, c.Controls)
	return s.sign(claims)
}

// limitRegions gives a group the limit of its main room, in case the token opens it.
func limitRegions(claims *auth.Claims, c rights.Controls) {
	if regions := c.Groups.GetRegions(); len(regions) > 0 && directory.GroupOf(claims.Video.Room) != "" {
		claims.LimitRegions(strings.Join(regions, ","))
	}
}
