package meet

import (
	"net/http"
	"time"

	"maille/node/meet/admission"
	"maille/node/meet/directory"
	"maille/node/signal"
	"maille/proto/livekit"
)

// CheckJoin refuses a token of the meeting service whose holder may no longer enter. Otherwise it replaces the role and
// permissions in j with the current ones. It ignores all other tokens.
func (s *Service) CheckJoin(j *signal.Join) error {
	id, ok := directory.MeetingID(j.Room)
	if !ok {
		return nil
	}
	seat, ok := seatOf(j.Claims.Attributes)
	if !ok {
		return nil
	}
	refuse := func(why *failure) error {
		s.metrics.count(eventTokenRefused)
		return &signal.Error{Status: http.StatusForbidden, Text: why.message}
	}
	m := s.directory.Get(id)
	switch {
	case m == nil && s.directory.Deleted(id):
		return refuse(errNotFound)
	case seat.round < m.GetRound():
		return refuse(refusals[admission.Ended])
	case m == nil || seat.round > m.Round:
		return signal.Unavailable("this node has not received the meeting's latest state; retry", nil)
	}
	issued := admission.Proof{AdmittedMs: seat.admittedMs, Colleague: isColleague(j.Claims.Attributes)}
	proof := issued
	if session := j.Claims.Session; session != nil {
		proof.JoinedMs, proof.SeenMs, proof.Resuming = session.Joined, j.Claims.NotBefore.UnixMilli(), j.Reconnect
	}
	controls, standing := s.decisions.controls(m), s.decisions.standing(m, seat.attendee)
	if verdict := controls.Decide(standing, proof, s.now()); verdict != admission.Admitted {
		return refuse(refusals[verdict])
	}
	// Sometimes only the token proves that its holder was present at a lock. That proof would end with the session. A request to
	// resume proves nothing yet, because the session may have ended before the lock.
	admits := func(p admission.Proof) bool { return controls.Decide(standing, p, s.now()) == admission.Admitted }
	if proof.Resuming = false; admits(proof) && !admits(issued) {
		if err := s.decisions.notePresence(controls, seat.attendee); err != nil {
			s.deps.Log.Warn("a participant of a locked meeting cannot rejoin", "room", j.Room, "err", err)
		}
	}
	j.Claims = j.Claims.Clone()
	grant(j.Claims, controls, standing)
	j.Amend = func(p *livekit.ParticipantInfo) {
		p.Attributes[roleAttribute] = string(controls.Role(standing))
		permit(p.Permission, controls, standing)
	}
	s.watched.add(id, time.Now())
	return nil
}
