package admission

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"time"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/meet/credentials"
	"maille/node/meet/decisions"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

const (
	// tokenLife covers connecting. The participant's node then refreshes the token.
	tokenLife = 10 * time.Minute
	// tabLimit fits a UUID, and languageLimit an ISO 639-1 code, in characters.
	tabLimit      = 64
	languageLimit = 2
)

var errRefused = webapi.Fail(http.StatusForbidden, "refused", "a host has declined your request to join")

type joinResponse struct {
	State    string      `json:"state"`
	Reason   string      `json:"reason,omitempty"`
	NoHost   bool        `json:"no_host,omitempty"`
	Held     bool        `json:"held,omitempty"`
	Token    string      `json:"token,omitempty"`
	Room     string      `json:"room,omitempty"`
	Identity string      `json:"identity,omitempty"`
	Role     rights.Role `json:"role,omitempty"`
	Pass     string      `json:"pass"`
}

// join returns a token, or says why the caller must wait and ask again.
func (s *Service) join(c *webapi.Call) (any, error) {
	if err := cmp.Or(requireEncryption(c), introduce(c, s.api.Now())); err != nil {
		return nil, err
	}
	p, queue, now := &c.Pass, s.queue(c.Controls), s.api.Now()
	verdict := c.Controls.Decide(c.Standing, c.Proof, now)
	reason := string(verdict)
	switch verdict {
	case rights.Admitted:
		queue.leave(p.Attendee)
		return s.enter(c)
	case rights.Ended:
	case rights.Held: // the decision keeps the place
		reason, p.WaitingMs = string(rights.NeedsApproval), now.UnixMilli()
	case rights.NeedsApproval:
		if queue.refused(p.Attendee) {
			return nil, errRefused
		}
		p.WaitingMs = cmp.Or(p.WaitingMs, now.UnixMilli())
		if !queue.knock(p.Attendee, p.Name, c.Source(), p.WaitingMs, p.Affiliation == credentials.External) {
			s.api.Metrics.Count(webapi.EventQueueFull)
			reason = "full"
		}
	default:
		queue.leave(p.Attendee)
		return nil, webapi.Refusal(verdict)
	}
	return &joinResponse{
		State: "waiting", Reason: reason, NoHost: s.hostless(c.Meeting.Id), Held: verdict == rights.Held,
		Pass: p.Sign(c.Meeting),
	}, nil
}

// introduce updates the caller's pass from a join request.
func introduce(c *webapi.Call, now time.Time) (err error) {
	p := &c.Pass
	var q struct {
		Name, Tab, Language string
		Returning           bool // the page asks by itself, after an outage
		Waiting             bool // for a host, which can take longer than a pass lasts
	}
	if err := c.Decode(&q); err != nil {
		return err
	}
	if !p.Verified {
		if p.Name, err = webapi.CleanText("name", cmp.Or(q.Name, p.Name), webapi.NameLimit); err != nil {
			return err
		}
	}
	if p.Name == "" {
		return webapi.Invalid("a name is required")
	}
	p.Tab = webapi.Truncate(cmp.Or(q.Tab, p.Tab), tabLimit)
	p.Language = webapi.Truncate(cmp.Or(q.Language, p.Language), languageLimit)
	switch {
	case p.Round > c.Meeting.Round: // this node is behind
		return webapi.ErrUnavailable
	case p.Round < c.Meeting.Round && q.Returning:
		return webapi.Refusal(rights.Ended)
	case p.Round < c.Meeting.Round:
		p.Round, p.AdmittedMs, c.Proof.AdmittedMs = c.Meeting.Round, 0, 0
	}
	if q.Waiting {
		p.WaitingMs = cmp.Or(p.WaitingMs, now.UnixMilli())
	}
	c.Proof.WaitingMs = p.WaitingMs
	if c.Standing.FormerHost {
		p.Attendee, p.AdmittedMs = p.Attendee.As(rights.User), 0
	}
	return nil
}

// enter issues a token to a caller who may be in the meeting.
func (s *Service) enter(c *webapi.Call) (any, error) {
	if err := s.api.Limits.Action(c); err != nil { // each token can start a session
		return nil, err
	}
	if err := s.prepareRoom(c); err != nil {
		return nil, err
	}
	p, m := c.Pass, c.Meeting
	p.WaitingMs, p.AdmittedMs = 0, s.api.Decisions.Stamp(c.Controls)
	seat := credentials.Seat{
		Attendee: p.Attendee, Round: p.Round, AdmittedMs: p.AdmittedMs, Person: p.Person,
		Affiliation: p.Affiliation, SignIn: credentials.SealSignIn(m, p.Session),
	}
	claims := &auth.Claims{
		Identity: p.Identity(m), Name: p.DisplayName(), Attributes: seat.Attributes(),
		Video: &auth.Grants{RoomJoin: true, Room: c.Here}, User: p.User,
	}
	claims.Attributes[livekit.NameAttribute] = p.Name
	if m.Attendance {
		claims.Attributes[livekit.AttendanceAttribute] = "true"
	}
	if directory.Encrypted(m.Id) {
		if err := s.seatEncrypting(c, claims); err != nil {
			return nil, err
		}
	}
	credentials.Grant(claims, c.Controls, c.Standing)
	limitRegions(claims, c.Controls)
	token, err := s.sign(claims)
	if err != nil {
		return nil, err
	}
	s.api.Metrics.Count(webapi.EventAdmitted)
	return &joinResponse{
		State: "admitted", Token: token, Room: c.Here, Identity: claims.Identity, Role: c.Role(), Pass: p.Sign(m),
	}, nil
}

// prepareRoom reopens an ended meeting for its host, and creates the room where a join cannot.
func (s *Service) prepareRoom(c *webapi.Call) error {
	if c.Role() == rights.Host && c.Controls.Closed(s.api.Now()) {
		err := s.api.Decisions.Keep(c.Ctx, c.Controls, decisions.AboutReopening, &meetpb.Decision{On: true})
		if err != nil {
			return err
		}
	}
	if s.opts.Rooms.AutoCreates(c.Here) {
		return nil
	}
	return s.opts.Rooms.Ensure(c.Ctx, c.Here, c.Controls.OpenGroups(s.api.Now()).GetRegions())
}

// sign uses an API key of the room's own scope if there is one, and otherwise a key without a scope.
func (s *Service) sign(claims *auth.Claims) (string, error) {
	scopes, keys := s.opts.Config.Current().Scopes, s.opts.Keys.ValidKeys()
	for _, scope := range []*config.Scope{scopes.OfRoom(claims.Video.Room), nil} {
		if i := slices.IndexFunc(keys, func(key string) bool { return scopes.OfKey(key) == scope }); i >= 0 {
			return s.opts.Keys.Mint(keys[i], claims, tokenLife)
		}
	}
	return "", errors.New(
		"no API key can sign tokens for the rooms " + directory.RoomPrefix + "*; add one with maille keys add")
}

func (s *Service) leave(c *webapi.Call) (any, error) {
	s.queue(c.Controls).leave(c.Pass.Attendee)
	return nil, nil
}
