package meet

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"maille/node/meet/admission"
	"maille/node/meet/directory"
	meetpb "maille/proto/meet"
)

// organiserLimit keeps the store entry that holds an owner's meetings small.
const organiserLimit = 10

var (
	errUnknownUser = &failure{http.StatusNotFound, "unknown_user", "no user with this verified address has signed in yet; ask them to sign in once"}
	errOrganisers  = &failure{http.StatusConflict, "too_many_organisers", fmt.Sprintf("a meeting can have %d co-organisers", organiserLimit)}
	errCannotOwn   = &failure{http.StatusConflict, "cannot_own", "this user cannot create meetings, or has too many"}
)

type userView struct {
	ID    string `json:"id"`
	Name  string `json:"name"`
	Email string `json:"email"`
}

// hostViews starts with the owner.
func (s *Service) hostViews(m *meetpb.Meeting) (out []userView) {
	for _, id := range directory.Hosts(m) {
		u := s.users.Get(id)
		out = append(out, userView{id, u.GetName(), u.GetEmail()})
	}
	return out
}

// hasAccount reports whether a signed-in user owns a meeting. Otherwise its hosts are browsers.
func hasAccount(m *meetpb.Meeting) bool {
	return m.Owner != "" && !strings.HasPrefix(m.Owner, browserOwnerPrefix)
}

func hostAttendee(m *meetpb.Meeting, user string) admission.Attendee {
	return newAttendee(m, admission.Host, userSubject+user)
}

// isFormerHost reports whether a pass or a token names a host who has been replaced since.
func isFormerHost(m *meetpb.Meeting, a admission.Attendee) bool {
	return a.Kind() == admission.Host && hasAccount(m) && !slices.ContainsFunc(directory.Hosts(m), func(user string) bool { return hostAttendee(m, user) == a })
}

func (c *call) isOwner() bool {
	return c.role() == admission.Host && (!hasAccount(c.meeting) || c.pass.Attendee == hostAttendee(c.meeting, c.meeting.Owner))
}

// changeHosts applies a change that concerns the user whom the request names, by address or as a current co-organiser.
func (s *Service) changeHosts(c *call, check func(user string) error, change func(m *meetpb.Meeting, user string)) (any, error) {
	var q struct{ Email, ID string }
	if err := cmp.Or(c.decode(&q), s.limitWrite(c.meeting)); err != nil {
		return nil, err
	}
	if !hasAccount(c.meeting) {
		return nil, invalid("this meeting has a host link instead of organisers")
	}
	if c.target = q.ID; !slices.Contains(c.meeting.Organisers, q.ID) {
		c.target = s.users.Holder(q.Email)
	}
	if c.target == "" {
		return nil, errUnknownUser
	}
	if err := check(c.target); err != nil {
		return nil, err
	}
	m, err := s.directory.Update(c.ctx, c.meeting, func(m *meetpb.Meeting) { change(m, c.target) })
	if err != nil {
		return nil, err
	}
	return s.viewFor(c, m), nil
}

func addOrganiser(m *meetpb.Meeting, user string) {
	if !slices.Contains(directory.Hosts(m), user) {
		m.Organisers = append(m.Organisers, user)
	}
}

func (s *Service) nameOrganiser(c *call) (any, error) {
	return s.changeHosts(c, func(string) error {
		if len(c.meeting.Organisers) >= organiserLimit {
			return errOrganisers
		}
		return nil
	}, addOrganiser)
}

// dismissOrganiser also lets a co-organiser step down.
func (s *Service) dismissOrganiser(c *call) (any, error) {
	return s.changeHosts(c, func(user string) error {
		if !c.isOwner() && hostAttendee(c.meeting, user) != c.pass.Attendee {
			return errForbidden
		}
		return nil
	}, directory.Dismiss)
}

// handOver swaps the owner and a co-organiser.
func (s *Service) handOver(c *call) (any, error) {
	return s.changeHosts(c, func(user string) error {
		if !slices.Contains(c.meeting.Organisers, user) {
			return invalid("the new owner must be a co-organiser first")
		}
		if !s.users.Get(user).GetMayCreate() || s.directory.CountOwned(user) >= int(s.cfg.PerUser) {
			return errCannotOwn
		}
		return nil
	}, func(m *meetpb.Meeting, user string) {
		directory.HandOver(m, user)
		addOrganiser(m, c.meeting.Owner)
	})
}
