package controls

import (
	"maille/node/meet/credentials"
	"maille/node/meet/decisions"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

func (s *Service) setWebinar(c *webapi.Call) (any, error) {
	_, on, err := c.Toggle()
	if err != nil {
		return nil, err
	}
	return nil, s.decide(c, decisions.AboutWebinar, &meetpb.Decision{On: on})
}

// giveFloor lets a member of the audience publish and lowers their hand, or takes the floor back. It unmutes nobody.
func (s *Service) giveFloor(c *webapi.Call) (any, error) {
	identity, on, err := c.Toggle()
	if err != nil {
		return nil, err
	}
	p, err := s.opts.Rooms.Get(c.Ctx, c.Room, identity)
	if err != nil {
		return nil, err
	}
	seat, seated := credentials.SeatOf(p.Attributes)
	if !c.Controls.InForce(c.Controls.Webinar) || !seated || credentials.Moderates(p) {
		return nil, webapi.Invalid("this applies only to the audience of a webinar")
	}
	err = s.decide(c, decisions.AboutFloor+string(seat.Attendee), &meetpb.Decision{On: on})
	if err != nil || !on {
		return nil, err
	}
	return nil, s.setHand(c, p, false)
}
