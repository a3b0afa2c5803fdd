package meet

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"maille/node/api"
	"maille/node/config"
	"maille/node/meet/admission"
	"maille/node/meet/signin"
	meetpb "maille/proto/meet"
)

// This file has the API with which a calendar or an intranet manages meetings for users. Its routes and fields are promised.
// A key sees only the meetings that its own scope has created.

const applicationPath = HomePath + "api/v1/meetings"

var (
	errBadToken  = &failure{http.StatusUnauthorized, "unauthenticated", "send a valid token that an API key has signed, with the grant roomCreate and without roomJoin"}
	errScope     = &failure{http.StatusForbidden, "forbidden", "the API key's scope does not list this user's domain in meetings_for"}
	errNoMeeting = &failure{http.StatusNotFound, "not_found", "this scope has no such meeting"}
)

func (s *Service) serveApplications() {
	s.application("GET ", s.listForUser)
	s.application("POST ", s.createForUser)
	s.application("GET /{id}", func(c *call, _ *config.Scope) (any, error) { return s.applicationView(c.meeting), nil })
	s.application("PATCH /{id}", s.updateForUser)
	s.application("DELETE /{id}", func(c *call, _ *config.Scope) (any, error) { return s.removeOwn(c) })
}

func (s *Service) application(pattern string, h func(*call, *config.Scope) (any, error)) {
	method, path, _ := strings.Cut(pattern, " ")
	s.handle(method+" "+applicationPath+path, func(c *call) (result any, err error) {
		token, _ := bearer(c.r)
		claims, err := s.deps.Verify(token)
		if err != nil || claims.Video == nil || !claims.Video.RoomCreate || claims.Video.RoomJoin { // a participant's token is public
			return nil, errBadToken
		}
		scope := s.deps.Config.Current().Scopes.OfKey(claims.Key)
		if scope == nil || len(scope.MeetingsFor) == 0 {
			return nil, errScope
		}
		if path != "" {
			c.meeting, err = s.lookUp(c.r.PathValue("id"))
			if err == errNotFound || err == nil && c.meeting.Scope != scope.Name {
				err = errNoMeeting
			}
			if err != nil {
				return nil, err
			}
			c.controls = s.decisions.controls(c.meeting)
		}
		c.ctx, c.key = api.OnBehalfOf(c.ctx, scope.Name, c.address), claims.Key
		if result, err = h(c, scope); c.meeting != nil && method != http.MethodGet {
			s.audit(c, method, err)
		}
		return result, err
	})
}

func (s *Service) applicationView(m *meetpb.Meeting) map[string]any {
	v, organisers := s.view(m, admission.Host), []string{}
	for _, id := range m.Organisers {
		organisers = append(organisers, s.users.Get(id).GetEmail())
	}
	return map[string]any{
		"id": v.ID, "url": s.publicURL() + v.Path, "title": v.Title, "access": v.Access, "dial_in": v.DialIn, "created": v.Created, "expires": v.Expires,
		"owner": s.users.Get(m.Owner).GetEmail(), "organisers": organisers,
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
func (s *Service) requestedOrganisers(c *call, scope *config.Scope) (_ func(*meetpb.Meeting), err error) {
	var q struct{ Organisers []string }
	if err := c.decode(&q); err != nil || q.Organisers == nil {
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

func (s *Service) listForUser(c *call, scope *config.Scope) (any, error) {
	owner, err := s.userInScope(scope, c.r.URL.Query().Get("owner"))
	views := []any{}
	for _, m := range s.directory.HostedBy(owner) {
		if m.Owner == owner && m.Scope == scope.Name {
			views = append(views, s.applicationView(m))
		}
	}
	return map[string]any{"meetings": views}, err
}

func (s *Service) createForUser(c *call, scope *config.Scope) (any, error) {
	var q struct{ Owner, Title, Access string }
	setOrganisers, err := s.requestedOrganisers(c, scope)
	if err = cmp.Or(err, c.decode(&q)); err != nil {
		return nil, err
	}
	if c.target, err = s.userInScope(scope, q.Owner); err != nil {
		return nil, err
	}
	if !s.users.Get(c.target).GetMayCreate() {
		return nil, errCannotOwn
	}
	m := &meetpb.Meeting{Owner: c.target, Scope: scope.Name}
	if err := s.limitWrite(m); err != nil {
		return nil, err
	}
	setOrganisers(m)
	if c.meeting, err = s.create(c.ctx, m, q.Title, q.Access); err != nil {
		return nil, err
	}
	return s.applicationView(m), nil
}

func (s *Service) updateForUser(c *call, scope *config.Scope) (any, error) {
	setOrganisers, err := s.requestedOrganisers(c, scope)
	if err != nil {
		return nil, err
	}
	m, err := s.update(c, setOrganisers)
	if err != nil {
		return nil, err
	}
	return s.applicationView(m), nil
}
