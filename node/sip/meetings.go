package sip

import (
	"context"
	"errors"
	"maps"

	"maille/node/room"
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
	// CheckCaller reports whether a caller was admitted by AdmitCaller, and then whether they must now wait or are
	// refused. It sets their permissions and their name in p, and does not block.
	CheckCaller(room string, p *livekit.ParticipantInfo) (seated, hold, refuse bool)
	// Crowded reports whether a meeting is so large that callers enter it muted.
	Crowded(ctx context.Context, room string) bool

	// IsGroup reports whether a room is a breakout room, and CallHost asks the hosts to visit one.
	IsGroup(room string) bool
	CallHost(ctx context.Context, room string) error
	// OpenPoll returns the poll or the formal vote that is open in a room's meeting, or "". choices is 0 unless the
	// caller with these attributes has a ballot left. It does not block.
	OpenPoll(room string, attributes map[string]string) (poll string, choices int, formal bool)
	// Vote casts a caller's ballot, and reports whether it counts. After an error, it can be repeated with the same
	// nonce.
	Vote(ctx context.Context, poll string, attributes map[string]string, choice int, nonce string) (bool, error)
}

// The reasons for which the meeting service keeps a caller out.
var (
	errOnHold  = errors.New("the caller is in the meeting's waiting room")
	errRefused = errors.New("the caller may no longer enter the meeting")
)

// checkCaller returns one of these errors, or reports whether the meeting service has admitted the caller.
func (s *Service) checkCaller(room string, p *livekit.ParticipantInfo) (seated bool, _ error) {
	meetings := s.meetings.Load()
	if meetings == nil {
		return false, nil
	}
	switch seated, hold, refuse := (*meetings).CheckCaller(room, p); {
	case hold:
		return true, errOnHold
	case refuse:
		return true, errRefused
	default:
		return seated, nil
	}
}

func (s *Service) isGroup(room string) bool {
	meetings := s.meetings.Load()
	return meetings != nil && (*meetings).IsGroup(room)
}

// applyMeeting gives a caller who is about to join the meeting service's rights. From then on, only the caller opens
// their microphone.
func (v *membership) applyMeeting(ctx context.Context, who *room.Caller) error {
	c := v.call
	seated, err := c.service.checkCaller(v.room, who.Info)
	if !seated || err != nil {
		return err
	}
	who.Permitted = func() { // the prompt says how to unmute, also to a caller who was muted already
		c.muted.Store(true)
		v.notify(func(n *roomEvents) { n.muted = new(true) })
	}
	if !who.Info.Permission.CanPublish || !who.Returning && (*c.service.meetings.Load()).Crowded(ctx, v.room) {
		c.muted.Store(true)
	}
	v.announceMuted = c.muted.Load() && (!who.Returning || c.held.Load())
	return nil
}

// sentToWaitingRoom reports whether that is why the room has removed the caller.
func (v *membership) sentToWaitingRoom() bool {
	p := &livekit.ParticipantInfo{
		Attributes: maps.Clone(v.participant.Attributes()), Permission: new(livekit.ParticipantPermission),
	}
	_, err := v.call.service.checkCaller(v.room, p)
	return err == errOnHold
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
