package meet

import (
	"cmp"

	"maille/node/meet/brand"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/signin"
	"maille/node/meet/webapi"
	"maille/node/subtitles"
	meetpb "maille/proto/meet"
)

func (s *Service) serveOwners() {
	s.api.Handle("GET "+HomePath+"api/session", nil, s.session)
	s.api.Handle("POST "+rights.MeetingPath+"/forget", nil, s.api.ForgetHost)
	s.api.Handle("GET "+webapi.MeetingsPath, s.api.IdentifyAccount, s.listOwn)
	s.api.Handle("POST "+webapi.MeetingsPath, s.api.IdentifyAccount, s.createOwn)
	s.api.Meeting("POST /open", s.open)
	s.api.Meeting("GET /calendar", s.calendarFile)
	s.api.Meeting("GET /state", s.state)
	s.api.Meeting("PATCH ", s.updateOwn)
	s.api.Meeting("DELETE ", s.removeOwn)
	s.api.Meeting("POST /revoke", s.revokeOwn)
	s.api.Meeting("POST /organisers", s.nameOrganiser)
	s.api.Meeting("DELETE /organisers", s.dismissOrganiser)
	s.api.Meeting("POST /owner", s.handOver)
}

func (s *Service) mayCreate(c *webapi.Call) bool {
	u := s.api.User(c.R)
	return u != nil && u.MayCreate || s.api.AnyoneCreates()
}

// session describes the caller, and what the service offers.
func (s *Service) session(c *webapi.Call) (any, error) {
	var provider, user map[string]string
	cfg, unverified := s.deps.Config.Current().Meetings, false
	if cfg.OIDC.Issuer != "" {
		provider = map[string]string{"name": cfg.OIDC.Name}
	}
	if u := s.api.User(c.R); u != nil {
		user, unverified = map[string]string{"name": u.Name, "email": u.Email}, u.Email == "" && len(cfg.OIDC.CreatorDomains) > 0
		s.noteUser(c, u)
	}
	transcribes, minutes := s.opts.Transcriber.Enabled(), s.opts.Minutes.Enabled()
	var abilities subtitles.Abilities
	if transcribes {
		abilities = s.opts.Transcriber.Abilities()
	}
	session := map[string]any{
		"provider": provider, "user": user, "may_create": s.mayCreate(c), "subtitles": transcribes, "minutes": minutes,
		"unverified": unverified, "brand": brand.ViewOf(cfg.Brand), "speech": abilities,
		"accessibility": brand.StatementOf(cfg),
	}
	if limit := s.deps.Config.Current().ChatFileBytes(); limit > 0 {
		session["chat_file_bytes"] = limit
	}
	return session, nil
}

// noteUser runs whenever a page loads, which includes the end of a sign-in.
func (s *Service) noteUser(c *webapi.Call, u *signin.User) {
	if s.deps.Raft.Quorum() && s.users.Note(c.Ctx, u) == nil {
		return
	}
	if err := s.users.Defer(u); err != nil {
		s.deps.Log.Info("a user cannot be found by name or address until their next visit", "err", err)
	}
}

func (s *Service) listOwn(c *webapi.Call) (any, error) {
	owner, views := s.api.Owner(c), []*meetingView{}
	for _, m := range s.api.Directory.HostedBy(owner) {
		v := s.view(m, rights.Host)
		v.Owner, views = m.Owner == owner, append(views, v)
	}
	return map[string]any{"meetings": views, "limit": s.cfg.PerUser}, nil
}

func (s *Service) createOwn(c *webapi.Call) (any, error) {
	owner := s.api.Owner(c)
	if _, hasPass := webapi.Bearer(c.R); hasPass {
		return nil, webapi.ErrSignIn
	}
	if !s.mayCreate(c) {
		return nil, webapi.ErrForbidden
	}
	var q creation
	m := &meetpb.Meeting{Owner: owner}
	setSchedule, err := s.requestedSchedule(c)
	if err := cmp.Or(err, c.Decode(&q), s.api.Limits.WriteTo(c, m)); err != nil {
		return nil, err
	}
	if err := cmp.Or(withPresets(c, m), setSchedule(m)); err != nil {
		return nil, err
	}
	if _, err := s.create(c.Ctx, m, q); err != nil {
		return nil, err
	}
	c.Concerns(m)
	c.Pass.Attendee = rights.Attendee(owner)
	s.api.Audit(c, "POST", nil)
	return s.view(m, rights.Host), nil
}

func (s *Service) updateOwn(c *webapi.Call) (any, error) {
	setInvitation, err := s.requestedInvitation(c)
	if err != nil {
		return nil, err
	}
	m, err := s.update(c, setInvitation)
	if err != nil {
		return nil, err
	}
	return s.viewFor(c, m), nil
}

func (s *Service) revokeOwn(c *webapi.Call) (any, error) {
	if err := s.api.Limits.Write(c); err != nil {
		return nil, err
	}
	m, err := s.revoke(c.Ctx, c.Meeting)
	if m != nil && m.Owner == "" { // even with an error, because the old host link no longer works
		s.api.RememberHost(c, m)
	}
	if err != nil {
		return nil, err
	}
	for _, user := range directory.Hosts(c.Meeting) {
		if hostAttendee(c.Meeting, user) == c.Pass.Attendee { // pseudonyms change with the secret
			c.Pass.Attendee = hostAttendee(m, user)
		}
	}
	v := s.viewFor(c, m)
	v.Pass = c.Pass.Sign(m)
	if m.Owner == "" {
		v.HostPath = hostPath(m)
	}
	return v, nil
}

func (s *Service) removeOwn(c *webapi.Call) (any, error) { return nil, s.remove(c.Ctx, c.Meeting) }
