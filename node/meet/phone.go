package meet

import (
	"maille/node/meet/admission"
	"maille/node/meet/directory"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// takesCalls is false for a meeting of signed-in users, because a PIN proves nothing about the caller.
func (s *Service) takesCalls(m *meetpb.Meeting) bool {
	return s.cfg.DialInNumber != "" && m.Access != meetpb.Access_SIGNED_IN
}

// DialIn implements sip.Meetings.
func (s *Service) DialIn() (number string, pinLength int) {
	if !s.cfg.On() {
		return "", 0
	}
	return s.cfg.DialInNumber, directory.PINLength
}

// AdmitCaller implements sip.Meetings. Each call is a new attendee, because a calling number can be shared or forged.
func (s *Service) AdmitCaller(pin, callID, name string) (rule *livekit.SIPDispatchRuleInfo, hold, known bool) {
	m := s.directory.WithPIN(pin)
	if m == nil || !s.takesCalls(m) {
		return nil, false, false
	}
	a, controls := newAttendee(m, admission.Phone, "call "+callID), s.decisions.controls(m)
	queue := s.queue(controls)
	switch verdict := controls.Decide(s.decisions.standing(m, a), admission.Proof{}, s.now()); {
	case verdict == admission.NeedsApproval && !queue.refused(a):
		queue.knock(a, name, name, s.now().UnixMilli(), false)
		return nil, true, true
	case verdict != admission.Admitted:
		return nil, verdict == admission.Ended, true
	}
	queue.leave(a)
	attributes := seat{a, m.Round, s.decisions.stamp(controls)}.attributes()
	if m.Attendance { // the invitation announces it
		attributes[listedAttribute] = "true"
	}
	direct := &livekit.SIPDispatchRuleDirect{RoomName: directory.RoomName(m.Id), Pin: pin}
	return &livekit.SIPDispatchRuleInfo{
		Rule:            &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{DispatchRuleDirect: direct}},
		HidePhoneNumber: true, Attributes: attributes,
	}, false, true
}
