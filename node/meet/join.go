package meet

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"maille/node/api"
	"maille/node/auth"
	"maille/node/config"
	"maille/node/meet/admission"
	"maille/node/meet/directory"
	"maille/node/meet/recordings"
	"maille/proto/livekit"
)

const (
	// tokenLife covers connecting. The participant's node then refreshes the token.
	tokenLife = 10 * time.Minute
	// tabLimit fits a UUID, and languageLimit an ISO 639-1 code, in characters.
	tabLimit      = 64
	languageLimit = 2
)

// open describes a meeting to a visitor who has not joined yet.
func (s *Service) open(c *call) (any, error) {
	v := s.viewFor(c, c.meeting)
	v.Pass = c.pass.sign(c.meeting)
	return v, nil
}

type joinResponse struct {
	State    string         `json:"state"`
	Reason   string         `json:"reason,omitempty"`
	NoHost   bool           `json:"no_host,omitempty"`
	Token    string         `json:"token,omitempty"`
	Room     string         `json:"room,omitempty"`
	Identity string         `json:"identity,omitempty"`
	Role     admission.Role `json:"role,omitempty"`
	Pass     string         `json:"pass"`
}

// join returns a token, or says why the caller must wait and ask again.
func (s *Service) join(c *call) (any, error) {
	if err := c.introduce(); err != nil {
		return nil, err
	}
	p, queue := &c.pass, s.queue(c.controls)
	verdict := c.controls.Decide(c.standing, p.proof(), s.now())
	reason := string(verdict)
	switch verdict {
	case admission.Admitted:
		queue.leave(p.Attendee)
		return s.enter(c)
	case admission.Ended:
	case admission.NeedsApproval:
		if queue.refused(p.Attendee) {
			return nil, errRefused
		}
		p.WaitingMs = cmp.Or(p.WaitingMs, s.now().UnixMilli())
		if !queue.knock(p.Attendee, p.Name, c.source(), p.WaitingMs, p.Affiliation == external) {
			s.metrics.count(eventQueueFull)
			reason = "full"
		}
	default:
		queue.leave(p.Attendee)
		return nil, refusals[verdict]
	}
	return &joinResponse{State: "waiting", Reason: reason, NoHost: s.hostless(c.meeting.Id), Pass: p.sign(c.meeting)}, nil
}

// introduce updates the caller's pass from a join request.
func (c *call) introduce() (err error) {
	p := &c.pass
	var q struct {
		Name, Tab, Language string
		Returning           bool // the page asks by itself, after an outage
	}
	if err := c.decode(&q); err != nil {
		return err
	}
	if !p.Verified {
		if p.Name, err = cleanText("name", cmp.Or(q.Name, p.Name), nameLimit); err != nil {
			return err
		}
	}
	if p.Name == "" {
		return invalid("a name is required")
	}
	p.Tab, p.Language = truncate(cmp.Or(q.Tab, p.Tab), tabLimit), truncate(cmp.Or(q.Language, p.Language), languageLimit)
	switch {
	case p.Round > c.meeting.Round: // this node is behind
		return errUnavailable
	case p.Round < c.meeting.Round && q.Returning:
		return refusals[admission.Ended]
	case p.Round < c.meeting.Round:
		p.Round, p.WaitingMs, p.AdmittedMs = c.meeting.Round, 0, 0
	}
	return nil
}

// enter issues a token to a caller who may be in the meeting.
func (s *Service) enter(c *call) (any, error) {
	if err := s.prepareRoom(c); err != nil {
		return nil, err
	}
	p := c.pass
	p.WaitingMs, p.AdmittedMs = 0, s.decisions.stamp(c.controls)
	claims := &auth.Claims{
		Identity: p.identity(c.meeting), Name: p.Name, Attributes: seat{p.Attendee, p.Round, p.AdmittedMs}.attributes(),
		Video: &auth.Grants{RoomJoin: true, Room: c.room()}, User: p.User,
	}
	claims.Attributes[nameAttribute] = p.Name
	if p.Attendee.Kind() == admission.Guest {
		claims.Name = markGuest(p.Name, p.Language)
	}
	if p.Affiliation != "" {
		claims.Attributes[affiliationAttribute] = p.Affiliation
	}
	if c.meeting.Attendance {
		claims.Attributes[listedAttribute] = "true"
	}
	grant(claims, c.controls, c.standing)
	token, err := s.sign(claims)
	if err != nil {
		return nil, err
	}
	s.metrics.count(eventAdmitted)
	return &joinResponse{State: "admitted", Token: token, Room: c.room(), Identity: claims.Identity, Role: c.role(), Pass: p.sign(c.meeting)}, nil
}

// prepareRoom reopens an ended meeting for its host, and creates the room where a join cannot.
func (s *Service) prepareRoom(c *call) error {
	if c.role() == admission.Host && c.controls.Closed(s.now()) {
		if err := s.decisions.keep(c.ctx, c.controls, aboutReopening, true); err != nil {
			return err
		}
	}
	if s.opts.AutoCreates(c.room()) {
		return nil
	}
	if err := s.limitAction(c); err != nil {
		return err
	}
	open, err := api.Invoke[*livekit.ListRoomsResponse](c.ctx, s.deps.Call, "RoomService/ListRooms", &livekit.ListRoomsRequest{Names: []string{c.room()}})
	if err == nil && len(open.Rooms) == 0 {
		_, err = s.deps.Call(c.ctx, "RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: c.room()})
	}
	return err
}

// sign uses an API key of the room's own scope if there is one, and otherwise a key without a scope.
func (s *Service) sign(claims *auth.Claims) (string, error) {
	scopes, keys := s.deps.Config.Current().Scopes, s.deps.Keys.ValidKeys()
	for _, scope := range []*config.Scope{scopes.OfRoom(claims.Video.Room), nil} {
		if i := slices.IndexFunc(keys, func(key string) bool { return scopes.OfKey(key) == scope }); i >= 0 {
			return s.deps.Keys.Mint(keys[i], claims, tokenLife)
		}
	}
	return "", errors.New("no API key can sign tokens for the rooms " + directory.RoomPrefix + "*; add one with maille keys add")
}

func (s *Service) leave(c *call) (any, error) {
	s.queue(c.controls).leave(c.pass.Attendee)
	return nil, nil
}

// state returns what the page cannot learn from the room. It reads only this node's memory, because hosts poll it.
func (s *Service) state(c *call) (any, error) {
	locked, waiting := c.controls.InForce(c.controls.Lock), []waitingView{}
	if c.role().Moderates() && !locked {
		waiting = s.queue(c.controls).list()
	}
	return map[string]any{
		"meeting": s.viewFor(c, c.meeting), "locked": locked, "screen_share": c.controls.MayShare(admission.Standing{}), "waiting": waiting, "removed": s.removals(c),
		"webinar":               c.controls.InForce(c.controls.Webinar),
		"chat_history":          s.chatIsOpen(c),
		"interrupted_recording": recordings.Interrupted(s.opts.Recordings(&livekit.ListEgressRequest{RoomName: c.room()}).GetItems()),
	}, nil
}
