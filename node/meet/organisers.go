package meet

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

// organiserLimit keeps the store entry that holds an owner's meetings small.
const organiserLimit = 10

var (
	errUnknownUser = webapi.Fail(http.StatusNotFound, "unknown_user",
		"no user with this verified address has signed in yet; ask them to sign in once")
	errOrganisers = webapi.Fail(http.StatusConflict, "too_many_organisers",
		fmt.Sprintf("a meeting can have %d co-organisers", organiserLimit))
	errCannotOwn = webapi.Fail(http.StatusConflict, "cannot_own", "this user cannot create meetings, or has too many")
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

func hostAttendee(m *meetpb.Meeting, user string) rights.Attendee {
	return credentials.UserAttendee(m, rights.Host, user)
}

// changeHosts applies a change that concerns the user whom the request names, by address or as a current co-organiser.
func (s *Service) changeHosts(
	c *webapi.Call, check func(user string) error, change func(m *meetpb.Meeting, user string),
) (any, error) {
	var q struct{ Email, ID string }
	if err := cmp.Or(c.Decode(&q), s.api.Limits.Write(c)); err != nil {
		return nil, err
	}
	if !directory.HasAccount(c.Meeting) {
		return nil, webapi.Invalid("this meeting has a host link instead of organisers")
	}
	if c.Target = q.ID; !slices.Contains(c.Meeting.Organisers, q.ID) {
		c.Target = s.users.Holder(q.Email)
	}
	if c.Target == "" {
		return nil, errUnknownUser
	}
	if err := check(c.Target); err != nil {
		return nil, err
	}
	m, err := s.api.Directory.Update(c.Ctx, c.Meeting, func(m *meetpb.Meeting) { change(m, c.Target) })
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

func (s *Service) nameOrganiser(c *webapi.Call) (any, error) {
	return s.changeHosts(c, func(string) error {
		if len(c.Meeting.Organisers) >= organiserLimit {
			return errOrganisers
		}
		return nil
	}, addOrganiser)
}

// dismissOrganiser also lets a co-organiser step down.
func (s *Service) dismissOrganiser(c *webapi.Call) (any, error) {
	return s.changeHosts(c, func(user string) error {
		if !c.Standing.Owner && hostAttendee(c.Meeting, user) != c.Pass.Attendee {
			return webapi.ErrForbidden
		}
		return nil
	}, directory.Dismiss)
}

// handOver swaps the owner and a co-organiser.
func (s *Service) handOver(c *webapi.Call) (any, error) {
	return s.changeHosts(c, func(user string) error {
		if !slices.Contains(c.Meeting.Organisers, user) {
			return webapi.Invalid("the new owner must be a co-organiser first")
		}
		if !s.users.Get(user).GetMayCreate() || s.api.Directory.CountOwned(user) >= int(s.cfg.PerUser) {
			return errCannotOwn
		}
		return nil
	}, func(m *meetpb.Meeting, user string) {
		directory.HandOver(m, user)
		addOrganiser(m, c.Meeting.Owner)
	})
}
