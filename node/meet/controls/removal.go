package controls

import (
	"cmp"
	"time"

	"maille/node/meet/admission"
	"maille/node/meet/credentials"
	"maille/node/meet/decisions"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

// expel removes a person with all of their tabs, even one who has just left, or sends them to the waiting room. See
// also rights.Controls.Screens.
func (s *Service) expel(c *webapi.Call, toWaitingRoom bool) error {
	o, err := c.Order()
	if err != nil {
		return err
	}
	a, name := credentials.ParseAttendee(o.Identity), o.Name
	if a == "" {
		p, err := s.opts.Rooms.Find(c.Ctx, s.api.RoomsFor(c), o.Identity)
		if err != nil {
			return webapi.UnlessGone(err)
		}
		seat, seated := credentials.SeatOf(p.Attributes)
		switch {
		case !seated && toWaitingRoom:
			return webapi.Invalid("an application has added this participant, who can only be removed")
		case !seated:
			return s.opts.Rooms.Disconnect(c.Ctx, p)
		}
		a, name = seat.Attendee, cmp.Or(p.Name, name)
	}
	if role := c.Controls.Role(s.api.Decisions.Standing(c.Meeting, a)); role == rights.Host || role == c.Role() {
		return webapi.ErrForbidden
	}
	if c.Meeting.Access == meetpb.Access_LINK && !c.Controls.Screens() {
		err = s.Restrict(c, decisions.AboutScreening, true)
	}
	name = webapi.Truncate(webapi.OneLine(name), webapi.NameLimit)
	removal := &meetpb.Decision{On: true, Waiting: toWaitingRoom, Name: name}
	if err := s.api.Decisions.Keep(c.Ctx, c.Controls, decisions.AboutRemoval+string(a), removal); err != nil {
		return err
	}
	if toWaitingRoom {
		err = cmp.Or(s.opts.PauseStreams(c), err)
	}
	return cmp.Or(s.apply(c), err)
}

// Absent lists those whom hosts have sent to the waiting room, and the removals that they can undo. A removed phone
// caller simply calls again.
func (s *Service) Absent(c rights.Controls) (held, removed []admission.Visitor) {
	for _, who := range s.api.Decisions.Removed(c) {
		v := admission.Visitor{
			ID: who.Attendee, Name: who.Removal.Name, Role: who.Kind(),
			Since: time.UnixMilli(who.Removal.MadeMs).UTC(), Held: who.Removal.Waiting,
		}
		if v.Held {
			held = append(held, v)
		} else if v.Role != rights.Phone {
			removed = append(removed, v)
		}
	}
	return held, removed
}
