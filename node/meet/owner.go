package meet

import (
	"cmp"

	"maille/node/meet/brand"
	"maille/node/meet/decisions"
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
	if err := cmp.Or(c.Decode(&q), s.api.Limits.WriteTo(c, &meetpb.Meeting{Owner: owner})); err != nil {
		return nil, err
	}
	m := &meetpb.Meeting{Owner: owner}
	if err := withPresets(c, m); err != nil {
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
func (s *Service) update(c *webapi.Call, more func(*meetpb.Meeting)) (_ *meetpb.Meeting, err error) {
	var q struct {
		Title, Access *string
		Encrypted     *bool
	}
	if err := cmp.Or(c.Decode(&q), s.api.Limits.Write(c)); err != nil {
		return nil, err
	}
	encrypted := directory.Encrypted(c.Meeting.Id)
	if q.Encrypted != nil && *q.Encrypted != encrypted {
		return nil, webapi.Invalid("encrypted is part of the meeting's link and cannot change; create another meeting")
	}
	title, access := "", c.Meeting.Access
	if q.Title != nil {
		if title, err = webapi.CleanText("title", *q.Title, webapi.TitleLimit); err != nil {
			return nil, err
		}
	}
	if q.Access != nil {
		if access, err = s.parseAccess(*q.Access); err != nil {
			return nil, err
		}
	}
	presets, err := requestedPresets(c)
	if err == nil && encrypted {
		err = checkEncryptable(presets[decisions.AboutWebinar], presets[decisions.AboutChat])
	}
	if err != nil {
		return nil, err
	}
	// A meeting that is running follows at once.
	if err := s.api.Decisions.KeepAll(c.Ctx, c.Controls, s.api.Decisions.Changes(c.Controls, presets)); err != nil {
		return nil, err
	}
	if access != c.Meeting.Access { // before the commit, so that the new rule disconnects nobody
		c.Setting = directory.AccessName(access)
		if err := s.controls.Restrict(c, decisions.AboutScreening, false); err != nil {
			return nil, err
		}
	}
	return s.api.Directory.Update(c.Ctx, c.Meeting, func(m *meetpb.Meeting) {
		if q.Title != nil {
			m.Title = title
		}
		if q.Access != nil {
			m.Access = access
		}
		decisions.SetPresets(m, presets)
		more(m)
	})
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
