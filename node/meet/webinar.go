package meet

import "maille/node/meet/admission"

func (s *Service) setWebinar(c *call) (any, error) {
	_, on, err := c.toggle()
	if err != nil {
		return nil, err
	}
	return nil, s.decide(c, aboutWebinar, on)
}

// giveFloor lets a member of the audience publish and lowers their hand, or takes the floor back. It unmutes nobody.
func (s *Service) giveFloor(c *call) (any, error) {
	identity, on, err := c.toggle()
	if err != nil {
		return nil, err
	}
	p, err := s.participant(c, identity)
	if err != nil {
		return nil, err
	}
	seat, seated := seatOf(p.Attributes)
	if !c.controls.InForce(c.controls.Webinar) || !seated || admission.Role(p.Attributes[roleAttribute]).Moderates() {
		return nil, invalid("this applies only to the audience of a webinar")
	}
	if err := s.decide(c, aboutFloor+string(seat.attendee), on); err != nil || !on {
		return nil, err
	}
	return nil, s.setHand(c, p, false)
}
