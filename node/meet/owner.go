package meet

import (
	"cmp"
	"time"

	"maille/node/meet/admission"
	"maille/node/meet/directory"
	meetpb "maille/proto/meet"
)

// meetingView is a meeting as the page receives it.
type meetingView struct {
	ID       string         `json:"id"`
	Title    string         `json:"title"`
	Access   string         `json:"access"`
	Path     string         `json:"path"`
	Created  time.Time      `json:"created"`
	Expires  time.Time      `json:"expires"`
	DialIn   *dialInView    `json:"dial_in"`
	Role     admission.Role `json:"role"`
	HostPath string         `json:"host_path,omitempty"`
	Pass     string         `json:"pass,omitempty"`
}

type dialInView struct {
	Number string `json:"number"`
	PIN    string `json:"pin"`
}

func (s *Service) view(m *meetpb.Meeting, role admission.Role) *meetingView {
	v := &meetingView{
		ID: m.Id, Title: m.Title, Access: accessName(m.Access), Path: guestPath(m), Role: role,
		Created: time.Unix(m.CreatedS, 0).UTC(), Expires: time.Unix(m.ExpiresS, 0).UTC(),
	}
	if s.takesCalls(m) {
		v.DialIn = &dialInView{s.cfg.DialInNumber, directory.PIN(m)}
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
	if s.cfg.OIDC.Issuer != "" {
		provider = map[string]string{"name": s.cfg.OIDC.Name}
	}
	if u := s.user(c.r); u != nil {
		user = map[string]string{"name": u.Name, "email": u.Email}
	}
	speech := s.deps.Config.Transcribe
	return map[string]any{
		"provider": provider, "user": user, "may_create": s.mayCreate(c), "subtitles": speech.Enabled(), "minutes": speech.Minutes.Enabled(),
	}, nil
}

func (s *Service) listOwn(c *call) (any, error) {
	owner := s.owner(c)
	if owner == "" {
		return nil, errSignIn
	}
	views := []*meetingView{}
	for _, m := range s.directory.OwnedBy(owner) {
		views = append(views, s.view(m, admission.Host))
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
	m, err := s.create(c.ctx, owner, q.Title, q.Access)
	if err != nil {
		return nil, err
	}
	c.meeting, c.pass.Attendee = m, admission.Attendee(owner)
	s.audit(c, "POST", nil)
	return s.view(m, admission.Host), nil
}

func (s *Service) updateOwn(c *call) (_ any, err error) {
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
		c.setting = accessName(access)
		if err := s.restrict(c, aboutScreening, false); err != nil {
			return nil, err
		}
	}
	m, err := s.directory.Update(c.ctx, c.meeting, func(m *meetpb.Meeting) {
		if q.Title != nil {
			m.Title = title
		}
		if q.Access != nil {
			m.Access = access
		}
	})
	if err != nil {
		return nil, err
	}
	return s.view(m, admission.Host), nil
}

func (s *Service) revokeOwn(c *call) (any, error) {
	if err := s.limitWrite(c.meeting); err != nil {
		return nil, err
	}
	m, err := s.revoke(c.ctx, c.meeting)
	if err != nil {
		return nil, err
	}
	v := s.view(m, admission.Host)
	v.Pass = c.pass.sign(m)
	if m.Owner == "" {
		v.HostPath = hostPath(m)
		s.rememberHost(c, m)
	}
	return v, nil
}

func (s *Service) removeOwn(c *call) (any, error) { return nil, s.remove(c.ctx, c.meeting) }
