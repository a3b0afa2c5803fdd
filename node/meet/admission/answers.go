package admission

import (
	"cmp"
	"slices"
	"time"

	"maille/node/meet/decisions"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

// Visitor is an entry of the lists that hosts see.
type Visitor struct {
	ID       rights.Attendee `json:"id"`
	Name     string          `json:"name"`
	Role     rights.Role     `json:"role"`
	Since    time.Time       `json:"since"`
	External bool            `json:"external,omitempty"`
	Held     bool            `json:"held,omitempty"` // a host has sent this participant to the waiting room
}

// Knocking returns the newcomers who wait for an answer, in order of arrival. A lock leaves only those who were
// present at it, and whose admission has lapsed.
func (s *Service) Knocking(c rights.Controls) []Visitor {
	return slices.DeleteFunc(s.queue(c).list(), func(v Visitor) bool {
		return c.InForce(c.Lock) &&
			c.Decide(s.api.Decisions.Standing(c.Meeting, v.ID), rights.Proof{}, s.api.Now()) != rights.NeedsApproval
	})
}

// admit lets attendees pass the waiting room, and undoes their removal.
func (s *Service) admit(c *webapi.Call) (any, error) {
	attendees, err := c.Attendees()
	if err == nil {
		err = s.api.Decisions.Admit(c.Ctx, c.Controls, attendees...)
	}
	for _, a := range attendees {
		removal := s.api.Decisions.Standing(c.Meeting, a).Removal
		if err == nil && c.Controls.InForce(removal) && (removal.Waiting || undoesRemovals(c)) {
			err = s.api.Decisions.Readmit(c.Ctx, c.Controls, a)
		}
	}
	return nil, err
}

// undoesRemovals keeps a host whose list of those who wait is outdated from undoing another host's removal.
func undoesRemovals(c *webapi.Call) bool { return c.R.Pattern == "POST "+rights.MeetingPath+"/readmit" }

// refuse removes those who were sent to the waiting room, because they could otherwise return with their pass.
func (s *Service) refuse(c *webapi.Call) (any, error) {
	attendees, err := c.Attendees()
	for _, a := range attendees {
		if removal := s.api.Decisions.Standing(c.Meeting, a).Removal; c.Controls.InForce(removal) && removal.Waiting {
			subject, final := decisions.AboutRemoval+string(a), &meetpb.Decision{On: true, Name: removal.Name}
			err = cmp.Or(err, s.api.Decisions.Keep(c.Ctx, c.Controls, subject, final))
		} else {
			err = cmp.Or(err, s.queue(c.Controls).refuse(a))
		}
	}
	return nil, err
}
