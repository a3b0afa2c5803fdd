package controls

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/meet/credentials"
	"maille/node/meet/decisions"

	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

func (s *Service) setWebinar(c *webapi.Call) (any, error) {
	_, on, err := c.Toggle()
	if err != nil {
		return nil, err
	}
	return nil, s.preset(c, map[string]bool{decisions.AboutWebinar: on})
}

// shareChat lets everyone who is admitted read all messages, or stops that.
func (s *Service) shareChat(c *webapi.Call) (any, error) {
	_, on, err := c.Toggle()
	if err != nil {
		return nil, err
	}
	return nil, s.preset(c, map[string]bool{decisions.AboutChat: on})
}

func (s *Service) allowPrivateChat(c *webapi.Call) (any, error) {
	_, on, err := c.Toggle()
	if err != nil {
		return nil, err
	}
	return nil, s.preset(c, map[string]bool{decisions.AboutPrivateChat: on})
}

func (s *Service) setChatMode(c *webapi.Call) (any, error) {
	var q struct{ Mode rights.ChatMode }
	decided := make(map[string]bool)
	if err := c.Decode(&q); err != nil || !decisions.AddChatMode(decided, q.Mode) {
		return nil, cmp.Or(err, webapi.Invalid("mode must be everyone, hosts or off"))
	}
	c.Setting = string(q.Mode)
	return nil, s.preset(c, decided)
}

// preset is like decide, and also stores the decisions for the next meetings on the link. That needs a quorum, without
// which they last only until the room closes.
func (s *Service) preset(c *webapi.Call, decided map[string]bool) error {
	if err := s.api.Decisions.KeepAll(c.Ctx, c.Controls, decided); err != nil {
		return err
	}
	applied := webapi.UnlessGone(s.apply(c))
	stored := proto.CloneOf(c.Meeting)
	decisions.SetPresets(stored, decided)
	if proto.Equal(stored, c.Meeting) {
		return applied
	}
	ctx, cancel := context.WithTimeout(c.Ctx, storeTimeout)
	defer cancel()
	_, err := s.api.Directory.Update(ctx, c.Meeting, func(m *meetpb.Meeting) { decisions.SetPresets(m, decided) })
	if err != nil {
		s.opts.Log.Warn("a host's setting lasts only for this meeting", "room", c.Room, "err", err)
	}
	return applied
}

// storeTimeout is how long a host waits for a preset to be stored.
const storeTimeout = time.Second

// giveFloor lets a member of the audience publish and lowers their hand, or takes the floor back. It unmutes nobody.
func (s *Service) giveFloor(c *webapi.Call) (any, error) {
	identity, on, err := c.Toggle()
	if err != nil {
		return nil, err
	}
	p, err := s.opts.Rooms.Find(c.Ctx, s.api.RoomsFor(c), identity)
	if err != nil {
		return nil, err
	}
	seat, seated := credentials.SeatOf(p.Attributes)
	if !c.Controls.InForce(c.Controls.Webinar) || !seated || p.Moderates() {
		return nil, webapi.Invalid("this applies only to the audience of a webinar")
	}
	err = s.decide(c, decisions.AboutFloor+string(seat.Attendee), &meetpb.Decision{On: on})
	if err != nil || !on {
		return nil, err
	}
	return nil, s.setHand(c, p, false)
}
