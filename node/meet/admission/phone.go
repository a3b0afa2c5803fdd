package admission

import (
	"context"

	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// mutedEntryAbove is the number of participants above which a caller enters muted, like the page.
const mutedEntryAbove = 30

// TakesCalls is false for a meeting of signed-in users, because a PIN proves nothing about the caller, and for an
// encrypted one.
func (s *Service) TakesCalls(m *meetpb.Meeting) bool {
	return s.opts.Config.Meetings.DialInNumber != "" && m.Access != meetpb.Access_SIGNED_IN &&
		!directory.Encrypted(m.Id)
}

// DialIn implements sip.Meetings.
func (s *Service) DialIn() (number string, pinLength int) {
	if cfg := &s.opts.Config.Meetings; cfg.On() {
		return cfg.DialInNumber, directory.PINLength
	}
	return "", 0
}

// AdmitCaller implements sip.Meetings. Each call is a new attendee, because a calling number can be shared or forged.
func (s *Service) AdmitCaller(pin, callID, name string) (rule *livekit.SIPDispatchRuleInfo, hold, known bool) {
	m := s.api.Directory.WithPIN(pin)
	if m == nil || !s.TakesCalls(m) {
		return nil, false, false
	}
	a := credentials.NewAttendee(m, rights.Phone, "call "+callID)
	c, now := s.api.Invitee(m, a, rights.Proof{}), s.api.Now()
	queue := s.queue(c.Controls)
	switch verdict := c.Controls.Decide(c.Standing, c.Proof, now); {
	case verdict == rights.NeedsApproval && !queue.refused(a):
		queue.knock(a, name, name, now.UnixMilli(), false)
		return nil, true, true
	case verdict != rights.Admitted:
		return nil, verdict == rights.Ended, true
	}
	queue.leave(a)
	seat := credentials.Seat{Attendee: a, Round: m.Round, AdmittedMs: s.api.Decisions.Stamp(c.Controls)}
	attributes := seat.Attributes()
	if m.Attendance { // the invitation announces it
		attributes[livekit.AttendanceAttribute] = "true"
	}
	direct := &livekit.SIPDispatchRuleDirect{RoomName: directory.RoomName(m.Id), Pin: pin}
	return &livekit.SIPDispatchRuleInfo{
		Rule: &livekit.SIPDispatchRule{
			Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{DispatchRuleDirect: direct},
		},
		HidePhoneNumber: true, Attributes: attributes,
	}, false, true
}

// CheckCaller implements sip.Meetings. It is the CheckJoin of phone callers.
func (s *Service) CheckCaller(room string, p *livekit.ParticipantInfo) (seated, hold, refuse bool) {
	id, isMeeting := directory.MeetingID(room)
	seat, seated := credentials.SeatOf(p.Attributes)
	if !isMeeting || !seated {
		return false, false, false
	}
	m, err := s.meetingOf(id, seat)
	if err != nil {
		return true, err == webapi.ErrUnavailable, err != webapi.ErrUnavailable
	}
	c := s.api.Invitee(m, seat.Attendee, s.api.Checker.OfSeat(m, seat))
	// The call has been running since its admission, even if a failover or a transfer has kept it off the roster.
	c.Proof.JoinedMs, c.Proof.SeenMs = seat.AdmittedMs, rights.Connected
	credentials.Permit(p.Permission, c.Controls, c.Standing)
	credentials.Describe(p.Attributes, c.Controls, c.Standing)
	credentials.NameCaller(p, c.Standing.Name.GetName())
	verdict := c.Controls.Decide(c.Standing, c.Proof, s.api.Now())
	return true, verdict == rights.Held, verdict != rights.Held && verdict != rights.Admitted
}

// Crowded implements sip.Meetings.
func (s *Service) Crowded(ctx context.Context, room string) bool {
	present, err := s.opts.Rooms.Seated(ctx, room)
	return webapi.UnlessGone(err) != nil || len(present) >= mutedEntryAbove
}
