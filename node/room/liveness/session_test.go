package liveness

import (
	"testing"
	"time"

	"maille/proto/livekit"
)

func TestCheck(t *testing.T) {
	now := time.Unix(1e9, 0)
	ago := func(d time.Duration) time.Time { return now.Add(-d) }
	fine := Session{Socket: true, Connected: true, Active: true, Began: ago(time.Hour), LostAt: ago(time.Hour)}
	for _, tt := range []struct {
		name       string
		change     func(*Session)
		unanswered uint32
		want       livekit.DisconnectReason // UNKNOWN_REASON means the session continues
		action     livekit.LeaveRequest_Action
	}{
		{name: "all is well", change: func(*Session) {}},
		{name: "no socket, but media", change: func(s *Session) { s.Socket = false }},
		{name: "neither, not for long", change: func(s *Session) { s.Socket, s.Connected, s.LostAt = false, false, ago(ResumeWithin) }},
		{name: "neither", change: func(s *Session) { s.Socket, s.Connected, s.LostAt = false, false, ago(ResumeWithin+1) }, want: livekit.DisconnectReason_SIGNAL_CLOSE, action: livekit.LeaveRequest_RECONNECT},
		{name: "media failed, not for long", change: func(s *Session) { s.State, s.Socket, s.LostAt = Failing, false, ago(FailedWithin) }},
		{name: "media failed", change: func(s *Session) { s.State, s.Socket, s.LostAt = Failing, false, ago(FailedWithin+1) }, want: livekit.DisconnectReason_CONNECTION_TIMEOUT, action: livekit.LeaveRequest_DISCONNECT},
		{name: "on its way to another node", change: func(s *Session) { s.State, s.Socket, s.LostAt = Moving, false, ago(ResumeWithin) }},
		{name: "never arrived there", change: func(s *Session) { s.State, s.Socket, s.LostAt = Moved, false, ago(ResumeWithin+1) }, want: livekit.DisconnectReason_MIGRATION, action: livekit.LeaveRequest_RECONNECT},
		{name: "no media yet", change: func(s *Session) { s.Active, s.Connected, s.Began = false, false, ago(ActiveWithin) }},
		{name: "never any media", change: func(s *Session) { s.Active, s.Connected, s.Began = false, false, ago(ActiveWithin+1) }, want: livekit.DisconnectReason_JOIN_FAILURE},
		{name: "an offer not yet answered", change: func(s *Session) { s.Offer, s.OfferedAt = 7, ago(AnswerWithin) }, unanswered: 7},
		{name: "an offer never answered", change: func(s *Session) { s.Offer, s.OfferedAt = 7, ago(AnswerWithin+1) }, unanswered: 7, want: livekit.DisconnectReason_STATE_MISMATCH, action: livekit.LeaveRequest_RECONNECT},
		{name: "a newer offer on its way", change: func(s *Session) { s.Offer, s.OfferedAt = 7, ago(time.Hour) }, unanswered: 8},
		{name: "no socket to answer by", change: func(s *Session) { s.Offer, s.OfferedAt, s.Socket = 7, ago(time.Hour), false }, unanswered: 7},
	} {
		s := fine
		tt.change(&s)
		switch end := s.Check(now, tt.unanswered); {
		case end == nil && tt.want != livekit.DisconnectReason_UNKNOWN_REASON:
			t.Errorf("%s: session continues, want %v", tt.name, tt.want)
		case end != nil && (end.Reason != tt.want || end.Action != tt.action):
			t.Errorf("%s: ended with %v and %v, want %v and %v", tt.name, end.Reason, end.Action, tt.want, tt.action)
		}
	}
}
