package sip

import (
	"maille/node/sip/number"
	"maille/proto/livekit"
)

// Meetings is the meeting service. It has far more PINs than dispatch rules could hold, and its hosts decide who enters.
type Meetings interface {
	// DialIn returns the number on which the service takes calls, or "", and the length of its PINs.
	DialIn() (number string, pinLength int)
	// AdmitCaller returns the rule with which a caller joins. Without a rule, a caller who has entered a known PIN is
	// either on hold, and asks again, or refused. AdmitCaller does not block.
	AdmitCaller(pin, callID, name string) (rule *livekit.SIPDispatchRuleInfo, hold, known bool)
}

// UseMeetings lets callers enter the PINs of the meeting service. Call it before Start.
func (s *Service) UseMeetings(m Meetings) { s.meetings.Store(&m) }

// withMeetings extends the menu of a caller who has dialled the meeting service's number.
func (s *Service) withMeetings(who caller, m menu) menu {
	meetings := s.meetings.Load()
	if meetings == nil {
		return m
	}
	dialIn, pinLength := (*meetings).DialIn()
	if dialIn == "" || who.calledFit([]string{number.Compact(dialIn)}) == excluded {
		return m
	}
	longest, name := m.longest, who.participant(&livekit.SIPDispatchRuleInfo{HidePhoneNumber: true}).Name
	m.longest = func() int { return max(longest(), pinLength) }
	m.admit = func(pin string) (*livekit.SIPDispatchRuleInfo, bool, bool) {
		return (*meetings).AdmitCaller(pin, who.id, name)
	}
	return m
}
