package meet

import (
	"cmp"
	"slices"
	"strings"

	"maille/node/api"
	"maille/node/meet/admission"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// identityLimit is the longest identity that a room accepts, in bytes.
const identityLimit = 256

// order is the body of a host's action. Each action reads the fields that apply to it.
type order struct {
	Identity string
	Name     string
	All      bool
	On       *bool
}

func (c *call) order() (o order, err error) {
	if err := c.decode(&o); err != nil {
		return o, err
	}
	if len(o.Identity) > identityLimit {
		return o, invalid("the identity is longer than %d bytes", identityLimit)
	}
	c.target = o.Identity
	return o, nil
}

// toggle reads an order that switches something on or off.
func (c *call) toggle() (identity string, on bool, err error) {
	o, err := c.order()
	if err != nil || o.On == nil {
		return "", false, cmp.Or(err, invalid("on must be true or false"))
	}
	if c.setting = "off"; *o.On {
		c.setting = "on"
	}
	return o.Identity, *o.On, nil
}

// waitingIDs reads a selection from the waiting room.
func (c *call) waitingIDs() (out []admission.Attendee, err error) {
	var q struct{ IDs []string }
	if err := c.decode(&q); err != nil {
		return nil, err
	}
	for _, id := range q.IDs {
		a := parseAttendee(id)
		if a == "" || string(a) != id {
			return nil, invalid("%.50q is not an ID from the waiting room", id)
		}
		out = append(out, a)
	}
	c.target = strings.Join(q.IDs, " ")
	return out, nil
}

func (s *Service) admit(c *call) (any, error) {
	attendees, err := c.waitingIDs()
	if err != nil {
		return nil, err
	}
	return nil, s.decisions.admit(c.ctx, c.controls, attendees)
}

func (s *Service) refuse(c *call) (any, error) {
	attendees, err := c.waitingIDs()
	for _, a := range attendees {
		err = cmp.Or(err, s.queue(c.controls).refuse(a))
	}
	return nil, err
}

func (s *Service) participant(c *call, identity string) (*livekit.ParticipantInfo, error) {
	if identity == "" {
		return nil, invalid("an identity is required")
	}
	return api.Invoke[*livekit.ParticipantInfo](c.ctx, s.deps.Call, "RoomService/GetParticipant", &livekit.RoomParticipantIdentity{Room: c.room(), Identity: identity})
}

// forTargets calls fn for the participant whom an order names, or for all of them.
func (s *Service) forTargets(c *call, fn func(p *livekit.ParticipantInfo, all bool) error) error {
	o, err := c.order()
	if err != nil {
		return err
	}
	if o.All {
		all, err := s.participants(c.ctx, c.meeting.Id)
		return cmp.Or(err, s.forEach(all, func(p *livekit.ParticipantInfo) error { return fn(p, true) }))
	}
	p, err := s.participant(c, o.Identity)
	if err != nil {
		return err
	}
	return fn(p, false)
}

func (s *Service) mute(c *call) (any, error) {
	return nil, s.forTargets(c, func(p *livekit.ParticipantInfo, all bool) (failed error) {
		if all && admission.Role(p.Attributes[roleAttribute]).Moderates() {
			return nil
		}
		for _, t := range p.Tracks {
			// Muting everybody leaves a presentation audible.
			if t.Type == livekit.TrackType_AUDIO && !t.Muted && (!all || t.Source != livekit.TrackSource_SCREEN_SHARE_AUDIO) {
				_, err := s.deps.Call(c.ctx, "RoomService/MutePublishedTrack", &livekit.MuteRoomTrackRequest{
					Room: c.room(), Identity: p.Identity, TrackSid: t.Sid, Muted: true,
				})
				if all {
					err = unlessGone(err)
				}
				failed = cmp.Or(failed, err)
			}
		}
		return failed
	})
}

// handFormat is that of JavaScript's Date.toISOString.
const handFormat = "2006-01-02T15:04:05.000Z"

// setHand leaves a raised hand its place in the queue.
func (s *Service) setHand(c *call, p *livekit.ParticipantInfo, raised bool) error {
	if raised == (p.Attributes[handAttribute] != "") {
		return nil
	}
	since := ""
	if raised {
		since = s.now().UTC().Format(handFormat)
	}
	_, err := s.deps.Call(c.ctx, "RoomService/UpdateParticipant", &livekit.UpdateParticipantRequest{
		Room: c.room(), Identity: p.Identity, Attributes: map[string]string{handAttribute: since},
	})
	return err
}

func (s *Service) raiseHand(c *call) (any, error) {
	var q struct{ Raised bool }
	if err := c.decode(&q); err != nil {
		return nil, err
	}
	p, err := s.participant(c, c.pass.identity(c.meeting))
	if err != nil {
		return nil, err
	}
	return nil, s.setHand(c, p, q.Raised)
}

func (s *Service) lowerHands(c *call) (any, error) {
	return nil, s.forTargets(c, func(p *livekit.ParticipantInfo, _ bool) error { return s.setHand(c, p, false) })
}

// decide stores a decision and applies it to the room.
func (s *Service) decide(c *call, subject string, on bool) error {
	if err := s.decisions.keep(c.ctx, c.controls, subject, on); err != nil {
		return err
	}
	seated, err := s.seated(c.ctx, c.meeting.Id)
	return cmp.Or(err, s.enforce(c.ctx, c.meeting, seated))
}

// restrict stores a decision from which those who are present are exempt.
func (s *Service) restrict(c *call, subject string, on bool) error {
	seated, err := s.seated(c.ctx, c.meeting.Id)
	if err != nil {
		return err
	}
	var present []string
	for _, p := range seated {
		seat, _ := seatOf(p.Attributes)
		present = append(present, string(seat.attendee))
	}
	slices.Sort(present)
	return s.decisions.keep(c.ctx, c.controls, subject, on, slices.Compact(present)...)
}

func (s *Service) lock(c *call) (any, error) {
	switch _, on, err := c.toggle(); {
	case err != nil:
		return nil, err
	case on && c.controls.InForce(c.controls.Lock): // a retry during a failover must not shut out those who are reconnecting
		return nil, s.decisions.repeat(c.ctx, c.meeting, aboutLock, c.controls.Lock)
	case on:
		return nil, s.restrict(c, aboutLock, true)
	}
	return nil, s.decisions.keep(c.ctx, c.controls, aboutLock, false)
}

// decideAbout is like decide, for a guest or user who has joined with a browser.
func (s *Service) decideAbout(c *call, subject, identity string, on bool) error {
	a := parseAttendee(identity)
	if a.Kind() != admission.Guest && a.Kind() != admission.User {
		return invalid("this applies only to guests and signed-in users")
	}
	return s.decide(c, subject+string(a), on)
}

func (s *Service) allowScreen(c *call) (any, error) {
	identity, on, err := c.toggle()
	switch {
	case err != nil:
		return nil, err
	case identity == "":
		return nil, s.decide(c, aboutScreens, on)
	}
	return nil, s.decideAbout(c, aboutScreen, identity, on)
}

func (s *Service) nameCohost(c *call) (any, error) {
	identity, on, err := c.toggle()
	if err != nil {
		return nil, err
	}
	return nil, s.decideAbout(c, aboutCohost, identity, on)
}

// end starts a new round, in which no earlier token, admission or co-host counts.
func (s *Service) end(c *call) (any, error) {
	if err := s.limitWrite(c.meeting); err != nil {
		return nil, err
	}
	_, err := s.directory.Update(c.ctx, c.meeting, func(m *meetpb.Meeting) { m.Round, m.EndedS = m.Round+1, s.now().Unix() })
	if err == nil {
		s.closeRoom(c.ctx, c.meeting.Id)
	}
	return nil, err
}
