package attendance

import (
	"cmp"
	"net/http"

	"maille/node/api"
	"maille/node/meet/credentials"
	"maille/node/meet/decisions"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// Each new name reaches every participant. A node renames one attendee renameBurst times, and then twice a minute.
const (
	renameRate  = 1.0 / 30
	renameBurst = 5
)

var (
	errNameVerified = webapi.Fail(http.StatusConflict, "name_verified",
		"your name comes from your account; change it there")
	errRenamedOften = webapi.Fail(http.StatusTooManyRequests, "renamed_too_often",
		"this name has changed too often; retry in half a minute")
	errNameChanged = webapi.Fail(http.StatusConflict, "name_changed", "another host has just named this caller")
)

// rename audits by itself, because the router only does so for the routes of hosts. The entry has no name.
func (s *Service) rename(c *webapi.Call) (_ any, err error) {
	defer func() { s.api.Audit(c, "POST /name", err) }()
	o, err := c.Order()
	if err != nil {
		return nil, err
	}
	name, err := webapi.CleanText("name", o.Name, webapi.NameLimit)
	if err != nil || name == "" {
		return nil, cmp.Or(err, webapi.Invalid("a name is required"))
	}
	if o.Identity == "" || o.Identity == c.Identity {
		return s.renameSelf(c, name)
	}
	return s.nameCaller(c, o.Identity, name)
}

// renameSelf stores no decision. The session and its tokens carry the name, and the new pass does for the next join.
func (s *Service) renameSelf(c *webapi.Call, name string) (any, error) {
	c.Target = c.Identity
	if c.Pass.Verified || c.Pass.User != "" {
		return nil, errNameVerified
	}
	p, err := s.rooms.Find(c.Ctx, s.api.RoomsFor(c), c.Identity)
	if err != nil {
		return nil, err
	}
	if err := s.countRename(p, name); err != nil {
		return nil, err
	}
	pass := c.Pass
	pass.Name = name
	if err := s.setName(c, p, name, pass.DisplayName()); err != nil {
		return nil, err
	}
	return map[string]string{"name": name, "pass": pass.Sign(c.Meeting)}, nil
}

// nameCaller stores a decision, because a call joins each room, and each node after a transfer, under its number.
func (s *Service) nameCaller(c *webapi.Call, identity, name string) (any, error) {
	if !c.Role().Moderates() {
		return nil, webapi.ErrForbidden
	}
	p, err := s.rooms.Find(c.Ctx, s.api.RoomsFor(c), identity)
	if err != nil {
		return nil, err
	}
	seat, _ := credentials.SeatOf(p.Attributes)
	if seat.Attendee.Kind() != rights.Phone {
		return nil, webapi.Invalid("this applies only to participants who have dialled in")
	}
	var q struct{ Seen string } // the name in the host's list; the page of v1.4.0 sends none
	if err := c.Decode(&q); err != nil {
		return nil, err
	}
	if q.Seen != "" && q.Seen != cmp.Or(p.Name, p.Identity) && p.Attributes[livekit.NameAttribute] != name {
		return nil, errNameChanged
	}
	if err := s.countRename(p, name); err != nil {
		return nil, err
	}
	subject := decisions.AboutName + string(seat.Attendee)
	if err := s.api.Decisions.Keep(c.Ctx, c.Controls, subject, &meetpb.Decision{On: true, Name: name}); err != nil {
		return nil, err
	}
	err = s.setName(c, p, name, credentials.CallerName(p.ParticipantInfo, name))
	return map[string]string{"name": name}, webapi.UnlessGone(err)
}

// countRename applies the rate limit, except to a retry.
func (s *Service) countRename(p webapi.Occupant, name string) error {
	if p.Attributes[livekit.NameAttribute] == name {
		return nil
	}
	seat, _ := credentials.SeatOf(p.Attributes)
	allowed := s.renames.Take(string(seat.Attendee), s.opts.Now())
	if !allowed {
		s.api.Metrics.Count(webapi.EventRateLimited)
		return errRenamedOften
	}
	return nil
}

// setName changes the list immediately, so that the name survives a crash of the participant's node.
func (s *Service) setName(c *webapi.Call, p webapi.Occupant, name, displayName string) (err error) {
	info := p.ParticipantInfo
	if p.Name != displayName {
		info, err = api.UpdateParticipant.Call(c.Ctx, s.rooms.Call, &livekit.UpdateParticipantRequest{
			Room: p.Room, Identity: p.Identity, Name: displayName,
			Attributes: map[string]string{livekit.NameAttribute: name},
		})
	}
	if err != nil {
		return err
	}
	visit, _ := s.visits.Get(c.Meeting.Id + "/" + info.Sid)
	if visit.GetName() != listedName(info) {
		s.Note(c.Meeting.Id, info, visit.GetLeftS())
	}
	return nil
}
