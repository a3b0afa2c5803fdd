package meet

import (
	"cmp"
	"time"

	"maille/node/meet/admission"
	"maille/node/meet/brand"
	"maille/node/meet/directory"
	"maille/node/meet/signin"
	meetpb "maille/proto/meet"
)

// meetingView is a meeting as the page receives it.
type meetingView struct {
	ID         string           `json:"id"`
	Title      string           `json:"title"`
	Access     string           `json:"access"`
	Path       string           `json:"path"`
	Created    time.Time        `json:"created"`
	Expires    time.Time        `json:"expires"`
	DialIn     *dialInView      `json:"dial_in"`
	Role       admission.Role   `json:"role"`
	HostPath   string           `json:"host_path,omitempty"`
	Pass       string           `json:"pass,omitempty"`
	Schedule   *meetpb.Schedule `json:"schedule,omitempty"`
	Attendance bool             `json:"attendance"`
	// Colleague, User and Owner describe the caller. Only hosts get the last two fields.
	Colleague bool       `json:"colleague"`
	User      string     `json:"user,omitempty"`
	Owner     bool       `json:"owns"`
	Hosts     []userView `json:"hosts,omitempty"`
	HostLink  bool       `json:"host_link,omitempty"`
}

type dialInView struct {
	Number string `json:"number"`
	PIN    string `json:"pin"`
}

func (s *Service) view(m *meetpb.Meeting, role admission.Role) *meetingView {
	v := &meetingView{
		ID: m.Id, Title: m.Title, Access: directory.AccessName(m.Access), Path: guestPath(m), Role: role,
		Created: time.Unix(m.CreatedS, 0).UTC(), Expires: time.Unix(m.ExpiresS, 0).UTC(), Schedule: m.Schedule, Attendance: m.Attendance,
	}
	if s.takesCalls(m) {
		v.DialIn = &dialInView{s.cfg.DialInNumber, directory.PIN(m)}
	}
	return v
}

// viewFor returns the view for the caller of a meeting's route. m may be newer than c.meeting.
func (s *Service) viewFor(c *call, m *meetpb.Meeting) *meetingView {
	c.meeting, c.standing.FormerHost = m, isFormerHost(m, c.pass.Attendee)
	v := s.view(m, c.role())
	v.Colleague, v.User, v.Owner = c.pass.proof().Colleague, c.pass.User, c.isOwner()
	if v.Role == admission.Host {
		if v.HostLink = m.Owner == ""; hasAccount(m) {
			v.Hosts = s.hostViews(m)
		}
	}
	return v
}

func (s *Service) mayCreate(c *call) bool {
	u := s.user(c.r)
	return u != nil && u.MayCreate || s.anyoneCreates()
}

// session describes the caller, and what the service offers.
func (s *Service) session(c *call) (any, error) {
	var provider, user map[string]string
	cfg, unverified := s.deps.Config.Current().Meetings, false
	if cfg.OIDC.Issuer != "" {
		provider = map[string]string{"name": cfg.OIDC.Name}
	}
	if u := s.user(c.r); u != nil {
		user, unverified = map[string]string{"name": u.Name, "email": u.Email}, u.Email == "" && len(cfg.OIDC.CreatorDomains) > 0
		s.noteUser(c, u)
	}
	speech := s.deps.Config.Transcribe
	return map[string]any{
		"provider": provider, "user": user, "may_create": s.mayCreate(c), "subtitles": speech.Enabled(), "minutes": speech.Minutes.Enabled(),
		"unverified": unverified, "brand": brand.ViewOf(cfg.Brand),
	}, nil
}

// noteUser runs whenever a page loads, which includes the end of a sign-in.
func (s *Service) noteUser(c *call, u *signin.User) {
	if !s.deps.Raft.Quorum() {
		return
	}
	if err := s.users.Note(c.ctx, u); err != nil {
		s.deps.Log.Info("a user cannot be found by name or address until their next visit", "err", err)
	}
}

func (s *Service) listOwn(c *call) (any, error) {
	owner := s.owner(c)
	if owner == "" {
		return nil, errSignIn
	}
	views := []*meetingView{}
	for _, m := range s.directory.HostedBy(owner) {
		v := s.view(m, admission.Host)
		v.Owner, views = m.Owner == owner, append(views, v)
	}
	return map[string]any{"meetings": views, "limit": s.cfg.PerUser}, nil
}

// limitWrite counts a write to the directory against a meeting's owner, or against a meeting that has none.
func (s *Service) limitWrite(m *meetpb.Meeting) error {
	if !s.writes.Take(cmp.Or(m.Owner, m.Id), s.now()) {
		s.metrics.count(eventRateLimited)
		return errRateLimited
	}
	return nil
}

func (s *Service) createOwn(c *call) (any, error) {
	owner := s.owner(c)
	if _, hasPass := bearer(c.r); hasPass || owner == "" {
		return nil, errSignIn
	}
	if !s.mayCreate(c) {
		return nil, errForbidden
	}
	var q struct{ Title, Access string }
	if err := cmp.Or(c.decode(&q), s.limitWrite(&meetpb.Meeting{Owner: owner})); err != nil {
		return nil, err
	}
	m, err := s.create(c.ctx, &meetpb.Meeting{Owner: owner}, q.Title, q.Access)
	if err != nil {
		return nil, err
	}
	c.meeting, c.pass.Attendee = m, admission.Attendee(owner)
	s.audit(c, "POST", nil)
	return s.view(m, admission.Host), nil
}

func (s *Service) updateOwn(c *call) (any, error) {
	change, err := s.requestedInvitation(c)
	if err != nil {
		return nil, err
	}
	m, err := s.update(c, change)
	if err != nil {
		return nil, err
	}
	return s.viewFor(c, m), nil
}

// update applies the fields that a request contains, and one more change.
func (s *Service) update(c *call, more func(*meetpb.Meeting)) (_ *meetpb.Meeting, err error) {
	var q struct{ Title, Access *string }
	if err := cmp.Or(c.decode(&q), s.limitWrite(c.meeting)); err != nil {
		return nil, err
	}
	title, access := "", c.meeting.Access
	if q.Title != nil {
		if title, err = cleanText("title", *q.Title, titleLimit); err != nil {
			return nil, err
		}
	}
	if q.Access != nil {
		if access, err = s.parseAccess(*q.Access); err != nil {
			return nil, err
		}
	}
	if access != c.meeting.Access { // before the commit, so that the new rule disconnects nobody
		c.setting = directory.AccessName(access)
		if err := s.restrict(c, aboutScreening, false); err != nil {
			return nil, err
		}
	}
	return s.directory.Update(c.ctx, c.meeting, func(m *meetpb.Meeting) {
		if q.Title != nil {
			m.Title = title
		}
		if q.Access != nil {
			m.Access = access
		}
		more(m)
	})
}

func (s *Service) revokeOwn(c *call) (any, error) {
	if err := s.limitWrite(c.meeting); err != nil {
		return nil, err
	}
	m, err := s.revoke(c.ctx, c.meeting)
	if err != nil {
		return nil, err
	}
	for _, user := range directory.Hosts(c.meeting) {
		if hostAttendee(c.meeting, user) == c.pass.Attendee { // pseudonyms change with the secret
			c.pass.Attendee = hostAttendee(m, user)
		}
	}
	v := s.viewFor(c, m)
	v.Pass = c.pass.sign(m)
	if m.Owner == "" {
		v.HostPath = hostPath(m)
		s.rememberHost(c, m)
	}
	return v, nil
}

func (s *Service) removeOwn(c *call) (any, error) { return nil, s.remove(c.ctx, c.meeting) }
