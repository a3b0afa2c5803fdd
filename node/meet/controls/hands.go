package controls

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/api"
	"maille/node/meet/credentials"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
)

// setHand leaves a raised hand its place in the queue.
func (s *Service) setHand(c *webapi.Call, p webapi.Occupant, raised bool) error {
	if raised == (p.Attributes[livekit.HandAttribute] != "") {
		return nil
	}
	now, since := s.api.Now(), ""
	if raised {
		since = now.UTC().Format(livekit.HandFormat)
	}
	if seat, seated := credentials.SeatOf(p.Attributes); seated {
		s.api.Decisions.SetHand(c.Meeting, seat.Attendee, raised, now)
	}
	_, err := api.UpdateParticipant.Call(c.Ctx, s.opts.Rooms.Call, &livekit.UpdateParticipantRequest{
		Room: p.Room, Identity: p.Identity, Attributes: map[string]string{livekit.HandAttribute: since},
	})
	return err
}

func (s *Service) raiseHand(c *webapi.Call) (any, error) {
	var q struct{ Raised bool }
	if err := c.Decode(&q); err != nil {
		return nil, err
	}
	p, err := s.opts.Rooms.Find(c.Ctx, s.api.RoomsFor(c), c.Identity)
	switch {
	case status.Code(err) == codes.NotFound && !q.Raised: // the caller has just left, or is reconnecting
		s.api.Decisions.SetHand(c.Meeting, c.Pass.Attendee, false, s.api.Now())
		return nil, nil
	case err != nil:
		return nil, err
	}
	return nil, s.setHand(c, p, q.Raised)
}

// lowerHands includes, among all hands, those of participants who are away and would bring them back.
func (s *Service) lowerHands(c *webapi.Call) (any, error) {
	if o, err := c.Order(); err == nil && o.All {
		seated, err := s.opts.Rooms.Seated(c.Ctx, s.api.RoomsFor(c)...)
		if err == nil { // otherwise it is unknown who is away
			s.api.Decisions.LowerAbsentHands(c.Meeting, attendeesOf(seated))
		}
	}
	return nil, s.forTargets(c, func(p webapi.Occupant, _ bool) error { return s.setHand(c, p, false) })
}

func attendeesOf(seated []webapi.Occupant) (out []rights.Attendee) {
	for _, p := range seated {
		seat, _ := credentials.SeatOf(p.Attributes)
		out = append(out, seat.Attendee)
	}
	return out
}
