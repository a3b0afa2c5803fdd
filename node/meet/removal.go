package meet

import (
	"cmp"
	"path"
	"time"

	meetpb "maille/proto/meet"

	"maille/node/meet/admission"
	"maille/node/store"
	"maille/proto/livekit"
)

// removedKind has the names of removed participants. It is shared, so that they never reach a disk.
var removedKind = store.Kind{Name: "removed participants", Prefix: "meet/removed/", MaxEntries: 20_000, MaxBytes: 8 << 20, Life: passLife, Relay: true}

// expel removes an attendee with all of their tabs, even one who has just left. New guests then need approval, because
// the attendee could return from a private window.
func (s *Service) expel(c *call) (any, error) {
	o, err := c.order()
	if err != nil {
		return nil, err
	}
	a := parseAttendee(o.Identity)
	var p *livekit.ParticipantInfo
	if a == "" {
		if p, err = s.participant(c, o.Identity); err != nil {
			return nil, unlessGone(err)
		}
		seat, ok := seatOf(p.Attributes)
		if !ok {
			return nil, s.disconnect(c.ctx, c.meeting.Id, o.Identity)
		}
		a = seat.attendee
	}
	if role := c.controls.Role(s.decisions.standing(c.meeting, a)); role == admission.Host || role == c.role() {
		return nil, errForbidden
	}
	// The name only labels an entry in the hosts' list, so the removal does not wait for another node to confirm it.
	_ = s.removed.Share(roundKey(c.meeting, a), &meetpb.Knock{Name: truncate(oneLine(cmp.Or(p.GetName(), o.Name)), nameLimit)})
	if c.meeting.Access == meetpb.Access_LINK && !c.controls.InForce(c.controls.Screening) {
		err = s.restrict(c, aboutScreening, true)
	}
	return nil, cmp.Or(s.decide(c, aboutRemoval+string(a), true), err)
}

// removals lists the removals that the caller can undo. A phone caller simply calls again.
func (s *Service) removals(c *call) []waitingView {
	out := []waitingView{}
	for _, row := range s.decisions.table.List(roundKey(c.meeting, aboutRemoval)) {
		if a := admission.Attendee(path.Base(row.ID)); c.role().Moderates() && c.controls.InForce(row.Value) && a.Kind() != admission.Phone {
			k, _ := s.removed.Get(roundKey(c.meeting, a))
			out = append(out, waitingView{ID: a, Name: k.GetName(), Role: a.Kind(), Since: time.UnixMilli(row.Value.MadeMs).UTC()})
		}
	}
	return out
}

// readmit undoes removals. The attendees pass the waiting room and a lock, but are no longer co-hosts.
func (s *Service) readmit(c *call) (any, error) {
	attendees, err := c.waitingIDs()
	if err == nil {
		err = s.decisions.admit(c.ctx, c.controls, attendees)
	}
	for _, a := range attendees {
		if err == nil && c.controls.InForce(s.decisions.standing(c.meeting, a).Removal) {
			err = cmp.Or(s.decisions.put(c.controls, aboutCohost+string(a), false), s.decisions.notePresence(c.controls, a))
		}
		if err == nil {
			err = s.decisions.keep(c.ctx, c.controls, aboutRemoval+string(a), false)
		}
	}
	return nil, err
}
