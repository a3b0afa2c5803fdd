package polls

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"maille/node/meet/council/procedure"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/room/disclosure"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// readerLimit is twice the largest electorate, and takes 36 kB of a poll's entry.
const readerLimit = 2000

// witnessTimeout is far more than a healthy room takes to list its participants.
const witnessTimeout = time.Second

var errReaders = webapi.Fail(http.StatusConflict, "audience_size",
	fmt.Sprintf("an audience other than everyone can have %d participants", readerLimit))

// parseAudience keeps a vote in the group in which it is opened, unless the request says otherwise.
func parseAudience(name string, p *meetpb.Poll) (meetpb.Poll_Audience, error) {
	value, known := meetpb.Poll_Audience_value[strings.ToUpper(name)]
	switch audience, quick := meetpb.Poll_Audience(value), p.Kind == meetpb.Poll_QUICK; {
	case name == "" && p.Group != "" && !quick:
		return meetpb.Poll_ROOM, nil
	case name != "" && !known, audience == meetpb.Poll_VOTERS && quick:
		return 0, webapi.Invalid("audience must be everyone or room, or voters for a vote")
	default:
		return audience, nil
	}
}

// fixReaders lists a limited audience. It includes the chair, because an empty list would address everyone.
func fixReaders(p *meetpb.Poll, chair rights.Attendee, present []procedure.Participant) error {
	if p.Audience == meetpb.Poll_EVERYONE {
		return nil
	}
	readers := []string{chair.Person()}
	for _, v := range p.Roll {
		readers = append(readers, v.Person)
	}
	for _, other := range present {
		if p.Audience == meetpb.Poll_ROOM && other.Group == p.Group {
			readers = append(readers, other.ID.Person())
		}
	}
	slices.Sort(readers)
	p.Readers = slices.Compact(readers)
	if len(p.Readers) > readerLimit {
		return errReaders
	}
	return nil
}

// witnesses says who was not kept out when a vote of the members ended. The vote stores this, because the decisions
// from which it follows lapse at a recess.
type witnesses struct {
	persons      []string
	unrestricted bool
}

// witnessesOf leaves out the participants of a room that does not answer, which must not delay a count.
func (s *Service) witnessesOf(c *webapi.Call, p *meetpb.Poll) (w witnesses) {
	if !procedure.OfMembers(p) || !isRunning(p) || !c.Controls.IsCurrent(p.Round, p.OpenedMs) {
		return w
	}
	ctx, cancel := context.WithTimeout(c.Ctx, witnessTimeout)
	defer cancel()
	present, _ := s.councils.Participants(ctx, c.Meeting)
	attendees := s.api.Decisions.Cohosts(c.Controls)
	for _, other := range present {
		attendees = append(attendees, other.ID)
	}
	listed := make(map[string]bool)
	for _, v := range p.Roll {
		listed[v.Person] = true
	}
	for _, a := range attendees {
		removed := c.Controls.InForce(s.api.Decisions.Standing(c.Meeting, a).Removal)
		if !listed[a.Person()] && !removed && len(w.persons) < readerLimit {
			listed[a.Person()], w.persons = true, append(w.persons, a.Person())
		}
	}
	stranger := rights.Standing{Attendee: rights.Attendee(rights.Guest + "-")}
	w.unrestricted = c.Controls.Decide(stranger, rights.Proof{}, s.api.Now()) == rights.Admitted &&
		len(s.api.Decisions.Removed(c.Controls)) == 0
	return w
}

// isAddressedTo reports whether a person is in a poll's audience.
func isAddressedTo(p *meetpb.Poll, a rights.Attendee) bool {
	to := disclosure.Recipient{Info: &livekit.ParticipantInfo{Identity: a.Person()}}
	return disclosure.Allows(to, disclosure.Item{Kind: disclosure.Message, To: p.Readers})
}

// isOfMainRoom reports whether everyone in the main room has seen a poll, so that it belongs in that room's minutes.
func isOfMainRoom(p *meetpb.Poll) bool {
	return p.Audience == meetpb.Poll_EVERYONE || p.Audience == meetpb.Poll_ROOM && p.Group == ""
}

// reader is the caller of a route, as the recipient of polls.
type reader struct {
	*webapi.Call
	now      time.Time
	admitted disclosure.Recipient
}

func (s *Service) readerOf(c *webapi.Call) reader {
	now := s.api.Now()
	return reader{c, now, disclosure.Recipient{Admitted: c.Controls.AdmittedPeriods(c.Standing, c.Proof, now)}}
}

// maySee shows a poll to the hosts, and to those in its audience who were admitted when it ended. After the rooms have
// closed for a recess, the voters keep their votes, and a clerk the members' votes from which they were not kept out.
func (r reader) maySee(p *meetpb.Poll) bool {
	role, current := r.Role(), r.Controls.IsCurrent(p.Round, p.OpenedMs)
	sameSitting := r.now.Sub(time.UnixMilli(p.OpenedMs)) < procedure.SittingGap
	switch {
	case role == rights.Host:
		return true
	case p.State == meetpb.Poll_DRAFT:
		return role.Moderates()
	case !current && !sameSitting:
		return false
	case slices.ContainsFunc(p.Roll, r.casts):
		return true
	case !current:
		return role.Moderates() && (p.Unrestricted || slices.Contains(p.Witnesses, r.Pass.Attendee.Person()))
	case !role.Moderates() && !isAddressedTo(p, r.Pass.Attendee):
		return false
	}
	item := disclosure.Item{Kind: disclosure.Message}
	if p.ClosedMs != 0 {
		item.Made = time.UnixMilli(p.ClosedMs)
	}
	return disclosure.Allows(r.admitted, item)
}

func (r reader) casts(v *meetpb.Voter) bool { return v.Person == r.Pass.Attendee.Person() }

// mayKnowOf keeps a webinar's audience anonymous to all but the presenters, also after the webinar.
func (r reader) mayKnowOf(v *meetpb.Voter) bool {
	if !v.Hidden || r.casts(v) {
		return true
	}
	to := disclosure.Audience
	if r.Role().Moderates() {
		to = disclosure.Participants
	}
	return disclosure.Allows(to, disclosure.Item{Kind: disclosure.Aside})
}
