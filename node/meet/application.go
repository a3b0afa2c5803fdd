package meet

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"

	"maille/node/api"
	"maille/node/config"
	"maille/node/meet/rights"
	"maille/node/meet/signin"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

// This file has the API with which a calendar or an intranet manages meetings for users. Its routes and fields are promised.
// A key sees only the meetings that its own scope has created.

const applicationPath = HomePath + "api/v1/meetings"

var (
	errBadToken = webapi.Fail(http.StatusUnauthorized, "unauthenticated",
		"send a valid token that an API key has signed, with the grant roomCreate and without roomJoin")
	errScope = webapi.Fail(http.StatusForbidden, "forbidden",
		"the API key's scope does not list this user's domain in meetings_for")
	errNoMeeting = webapi.Fail(http.StatusNotFound, "not_found", "this scope has no such meeting")
)

// The fields that requests take, in lower case.
var (
	meetingFields  = append([]string{"title", "access", "organisers", "schedule", "exceptions", "encrypted"}, presetFields...)
	scheduleFields = []string{"start", "zone", "minutes", "repeat", "until"}
)

func (s *Service) serveApplications() {
	s.application("GET ", s.listForUser)
	s.application("POST ", s.createForUser)
	s.application("GET /{id}", func(c *webapi.Call, _ *config.Scope) (any, error) {
		return s.applicationView(c.Meeting), nil
	})
	s.application("PATCH /{id}", s.updateForUser)
	s.application("DELETE /{id}", func(c *webapi.Call, _ *config.Scope) (any, error) { return s.removeOwn(c) })
}

func (s *Service) application(route string, h func(*webapi.Call, *config.Scope) (any, error)) {
	method, path, _ := strings.Cut(route, " ")
	s.api.Handle(method+" "+applicationPath+path, s.identifyApplication, func(c *webapi.Call) (any, error) {
		scope := s.deps.Config.Current().Scopes.OfKey(c.Key)
		if scope == nil { // a reload has just removed it
			return nil, errScope
		}
		c.Ctx = api.OnBehalfOf(c.Ctx, scope.Name, c.Address)
		result, err := h(c, scope)
		if c.Meeting != nil && method != http.MethodGet {
			s.api.Audit(c, method, err)
		}
		return result, err
	})
}

func (s *Service) identifyApplication(c *webapi.Call) error {
	token, _ := webapi.Bearer(c.R)
	claims, err := s.deps.Verify(token)
	// A participant's token is public.
	if err != nil || claims.Video == nil || !claims.Video.RoomCreate || claims.Video.RoomJoin {
		return errBadToken
	}
	scope := s.deps.Config.Current().Scopes.OfKey(claims.Key)
	if scope == nil || len(scope.MeetingsFor) == 0 {
		return errScope
	}
	c.Proved, c.Key = rights.Applications, claims.Key
	if c.R.PathValue("id") == "" {
		return nil
	}
	m, err := s.api.LookUp(c.R.PathValue("id"))
	if err == webapi.ErrNotFound || err == nil && m.Scope != scope.Name {
		return errNoMeeting
	} else if err != nil {
		return err
	}
	c.Concerns(m)
	c.Controls = s.api.Decisions.Controls(m)
	return nil
}

// changedView is applicationView, and names the fields of the request that were ignored.
func (s *Service) changedView(c *webapi.Call, m *meetpb.Meeting, moreFields ...string) map[string]any {
	var fields map[string]json.RawMessage
	var nested struct{ Schedule map[string]json.RawMessage }
	_, _ = c.Decode(&fields), c.Decode(&nested) // the handler has checked the body
	ignored := append(unknownFields("", fields, slices.Concat(meetingFields, moreFields)),
		unknownFields("schedule.", nested.Schedule, scheduleFields)...)
	v := s.applicationView(m)
	if len(ignored) > 0 {
		v["ignored_fields"] = ignored
	}
	return v
}

func unknownFields(prefix string, fields map[string]json.RawMessage, known []string) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains(known, strings.ToLower(name)) {
			names = append(names, prefix+name)
		}
	}
	return names
}

func (s *Service) applicationView(m *meetpb.Meeting) map[string]any {
	v, organisers := s.view(m, rights.Host), []string{}
	for _, id := range m.Organisers {
		organisers = append(organisers, s.users.Get(id).GetEmail())
	}
	return map[string]any{
		"id": v.ID, "url": s.deps.Config.MeetingsURL() + v.Path, "title": v.Title, "access": v.Access,
		"dial_in": v.DialIn, "created": v.Created, "expires": v.Expires, "schedule": v.Schedule,
		"owner": s.users.Get(m.Owner).GetEmail(), "organisers": organisers, "encrypted": v.Encrypted,
		"webinar": v.Webinar, "screen_share": v.ScreenShare, "chat_history": v.ChatHistory, "chat": v.Chat,
		"private_chat": v.PrivateChat, "next": v.Next, "exceptions": exceptionsOf(m),
	}
}

func (s *Service) userInScope(scope *config.Scope, address string) (string, error) {
	if !slices.ContainsFunc(scope.MeetingsFor, func(domain string) bool { return signin.InDomain(address, domain) }) {
		return "", errScope
	}
	if id := s.users.Holder(address); id != "" {
		return id, nil
	}
	return "", errUnknownUser
}

// requestedOrganisers returns the change that a request's optional list of addresses makes.
func (s *Service) requestedOrganisers(c *webapi.Call, scope *config.Scope) (_ func(*meetpb.Meeting), err error) {
	var q struct{ Organisers []string }
	if err := c.Decode(&q); err != nil || q.Organisers == nil {
		return func(*meetpb.Meeting) {}, err
	}
	if len(q.Organisers) > organiserLimit {
		return nil, errOrganisers
	}
	ids := make([]string, len(q.Organisers))
	for i, address := range q.Organisers {
		if ids[i], err = s.userInScope(scope, address); err != nil {
			return nil, err
		}
	}
	return func(m *meetpb.Meeting) {
		m.Organisers = nil
		for _, id := range ids {
			addOrganiser(m, id)
		}
	}, nil
}

// requestedChange combines the optional organisers, schedule and exceptions.
func (s *Service) requestedChange(c *webapi.Call, scope *config.Scope) (change, error) {
	setOrganisers, err := s.requestedOrganisers(c, scope)
	setSchedule, scheduleErr := s.requestedSchedule(c)
	return func(m *meetpb.Meeting) error {
		setOrganisers(m)
		return setSchedule(m)
	}, cmp.Or(err, scheduleErr)
}

func (s *Service) listForUser(c *webapi.Call, scope *config.Scope) (any, error) {
	owner, err := s.userInScope(scope, c.R.URL.Query().Get("owner"))
	views := []any{}
	for _, m := range s.api.Directory.HostedBy(owner) {
		if m.Owner == owner && m.Scope == scope.Name {
			views = append(views, s.applicationView(m))
		}
	}
	return map[string]any{"meetings": views}, err
}

func (s *Service) createForUser(c *webapi.Call, scope *config.Scope) (any, error) {
	var q struct {
		creation
		Owner string
	}
	change, err := s.requestedChange(c, scope)
	if err = cmp.Or(err, c.Decode(&q)); err != nil {
		return nil, err
	}
	if c.Target, err = s.userInScope(scope, q.Owner); err != nil {
		return nil, err
	}
	if !s.users.Get(c.Target).GetMayCreate() {
		return nil, errCannotOwn
	}
	m := &meetpb.Meeting{Owner: c.Target, Scope: scope.Name}
	if err := cmp.Or(withPresets(c, m), change(m), s.api.Limits.WriteTo(c, m)); err != nil {
		return nil, err
	}
	if _, err := s.create(c.Ctx, m, q.creation); err != nil {
		return nil, err
	}
	c.Concerns(m)
	return s.changedView(c, m, "owner"), nil
}

func (s *Service) updateForUser(c *webapi.Call, scope *config.Scope) (any, error) {
	change, err := s.requestedChange(c, scope)
	if err != nil {
		return nil, err
	}
	m, err := s.update(c, change)
	if err != nil {
		return nil, err
	}
	return s.changedView(c, m, "seen"), nil
}
