package sip

import (
	"time"

	"maille/node/config"
	"maille/node/sip/prompts"
	"maille/proto/livekit"
)

const (
	// maxTries is the number of PIN attempts allowed per call.
	maxTries = 3
	// A PIN is complete when the caller presses #, when it reaches the length of the longest PIN, or interDigitTimeout
	// after the last digit.
	interDigitTimeout = 4 * time.Second
	// repromptInterval is how long to wait for input before repeating the PIN prompt. The prompt is played at most
	// maxTries times.
	repromptInterval = 12 * time.Second
	// wrongPINDelay is the delay after a wrong PIN before the next PIN is checked. It doubles with each attempt.
	wrongPINDelay = 3 * time.Second
	// reminderInterval is how often a waiting caller is reminded that they are still on hold.
	reminderInterval = 30 * time.Second
	// inquiryTimeout is how long a caller waits in silence for the PIN hook to create a rule.
	inquiryTimeout = 5 * time.Second
)

// menu is the IVR state machine that runs until the caller joins a meeting. It only makes decisions, which the call
// carries out. It does no I/O: the time and the DTMF digits are passed in as arguments.
type menu struct {
	// find returns the dispatch rule for a PIN, or nil. longest returns the length of the longest PIN in use.
	find    func(code string) *livekit.SIPDispatchRuleInfo
	longest func() int
	// admit is Meetings.AdmitCaller for this call, or nil if the meeting service does not take it.
	admit func(pin string) (rule *livekit.SIPDispatchRuleInfo, hold, known bool)
	// inquire submits an unknown PIN to the PIN hook. It, or its result, is nil if no hook takes the PIN.
	inquire func(pin string) *inquiry
	// allowed reports whether another PIN may be tried. wrong records a PIN that matches no meeting, and forgive reverses
	// that once the PIN has a rule.
	allowed func(now time.Time) bool
	wrong   func(now time.Time)
	forgive func(now time.Time)
	wait    time.Duration // how long to wait for a meeting to start; if 0, an unknown PIN is treated as wrong

	pin          string
	last         time.Time // time of the last digit or prompt
	promptCount  int
	tries        int
	notBefore    time.Time // earliest time to check the next PIN
	waitingSince time.Time // when the caller started waiting for the meeting; zero if not waiting
	reminded     time.Time
	counted      bool      // wrong has recorded pin
	inquiry      *inquiry  // for pin, or nil
	inquiredAt   time.Time // when pin was submitted to the hook; zero once the caller has been told that it is unknown
}

// action is the menu's decision: play a prompt, join the room of a rule, or hang up after the prompt.
type action struct {
	say  prompts.Name
	rule *livekit.SIPDispatchRuleInfo
	end  bool
}

// start greets the caller. If the only rules that match the call have no PIN, the caller joins the room immediately.
func (m *menu) start(now time.Time) action {
	m.last, m.promptCount = now, 1
	if open := m.find(""); open != nil && m.longest() == 0 {
		return action{rule: open}
	}
	return action{say: prompts.Code}
}

// digit handles a DTMF digit.
func (m *menu) digit(k byte, now time.Time) action {
	m.last = now
	waiting := !m.waitingSince.IsZero() || !m.inquiredAt.IsZero()
	switch {
	case k == '*':
		if m.clear(); waiting && m.tries >= maxTries {
			return action{say: prompts.Tries, end: true}
		}
		return action{say: prompts.Code}
	case waiting:
	case k == '#':
		if m.pin == "" {
			if open := m.find(""); open != nil {
				return action{rule: open}
			}
			return action{say: prompts.Code}
		}
		return m.check(now)
	case k >= '0' && k <= '9' && len(m.pin) < config.MaxPINLength:
		if m.pin += string(k); len(m.pin) == m.longest() {
			return m.check(now)
		}
	}
	return action{}
}

// clear discards the PIN.
func (m *menu) clear() {
	m.endInquiry()
	m.pin, m.waitingSince, m.counted = "", time.Time{}, false
}

func (m *menu) endInquiry() {
	if m.inquiry != nil {
		m.inquiry.stop()
	}
	m.inquiry, m.inquiredAt = nil, time.Time{}
}

func (m *menu) check(now time.Time) action {
	if now.Before(m.notBefore) {
		return action{} // tick checks the PIN later
	}
	if !m.allowed(now) {
		return action{say: prompts.Tries, end: true}
	}
	if a, known := m.lookUp(now); known {
		return a
	}
	m.wrong(now)
	m.counted, m.notBefore = true, now.Add(wrongPINDelay<<m.tries)
	m.tries++
	if m.inquire != nil {
		if m.inquiry = m.inquire(m.pin); m.inquiry != nil {
			m.inquiredAt = now
			return action{}
		}
	}
	return m.unknown(now)
}

// unknown tells the caller that the PIN matches no meeting.
func (m *menu) unknown(now time.Time) action {
	m.inquiredAt = time.Time{}
	if m.wait == 0 {
		m.clear()
		if m.tries >= maxTries {
			return action{say: prompts.Tries, end: true}
		}
		return action{say: prompts.Wrong}
	}
	m.waitingSince, m.reminded = now, now
	return action{say: prompts.Early}
}

// lookUp returns the action for a PIN that a dispatch rule or the meeting service knows. The call itself limits how long
// a caller stays in a waiting room.
func (m *menu) lookUp(now time.Time) (a action, known bool) {
	rule, hold := m.find(m.pin), false
	if rule == nil && m.admit != nil {
		rule, hold, known = m.admit(m.pin)
	}
	if rule != nil || known {
		m.endInquiry()
	}
	switch {
	case rule != nil:
		if m.counted {
			m.counted = false
			m.forgive(now)
		}
		return action{rule: rule}, true
	case !known:
		return action{}, false
	case !hold:
		return action{say: prompts.Bye, end: true}, true
	case m.waitingSince.IsZero():
		m.waitingSince = now
	case now.Sub(m.reminded) < reminderInterval:
		return action{}, true
	}
	m.reminded = now
	return action{say: prompts.Wait}, true
}

// tick handles timeouts and checks whether the meeting that the caller is waiting for has started.
func (m *menu) tick(now time.Time) action {
	if !m.inquiredAt.IsZero() {
		a, known := m.lookUp(now)
		if !known && (m.inquiry.failed.Load() || now.Sub(m.inquiredAt) >= inquiryTimeout) {
			return m.unknown(now)
		}
		return a
	}
	if !m.waitingSince.IsZero() {
		switch a, known := m.lookUp(now); {
		case known:
			return a
		case now.Sub(m.waitingSince) >= m.wait:
			return action{say: prompts.Bye, end: true}
		case now.Sub(m.reminded) >= reminderInterval:
			m.reminded = now
			return action{say: prompts.Wait}
		}
		return action{}
	}
	if m.pin != "" && now.Sub(m.last) >= interDigitTimeout {
		return m.check(now)
	}
	if m.pin == "" && now.Sub(m.last) >= repromptInterval {
		if m.last = now; m.promptCount == maxTries {
			return action{say: prompts.Bye, end: true}
		}
		m.promptCount++
		return action{say: prompts.Code}
	}
	return action{}
}
