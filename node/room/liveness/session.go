// Package liveness decides when a client's session has timed out. Clients may disappear without notice, lose their
// network temporarily, or never connect at all.
package liveness

import (
	"time"

	"maille/proto/livekit"
)

type State uint8

const (
	// Present means that the client is connected, or has lost its socket and can still resume.
	Present State = iota
	// Failing means that the client's transport has failed and it has been asked to resume.
	Failing
	// Moving means that the client has been asked to resume on another node.
	Moving
	// Moved means that the client has closed its connections to this node after connecting to the new one.
	Moved
	// Over means that the participant has left or was removed.
	Over
)

const (
	// ResumeWithin is the time allowed for a client to resume after losing both its socket and its media. Clients make
	// at least two attempts in this time.
	ResumeWithin = 10 * time.Second
	// FailedWithin is the time allowed for a client to resume after its transport has failed (LiveKit's value).
	FailedWithin = 5 * time.Second
	// ActiveWithin is the time allowed for a client to connect its media after joining.
	ActiveWithin = time.Minute
	// AnswerWithin is the time allowed for a client to answer an offer, after which it must rejoin (LiveKit's value).
	AnswerWithin = 15 * time.Second
	// LeaveTimeout is how long a leave request may trail the end of the peer connection. Clients send the request first,
	// but the DTLS alert overtakes it when signalling passes through a proxy or another node.
	LeaveTimeout = 300 * time.Millisecond
)

type Session struct {
	State     State
	Socket    bool // the client has a socket
	Connected bool // its media transport is connected
	Active    bool // its media transport has connected at least once
	// Began is when the client connected to this node. LostAt is when it last lost its socket or media.
	Began, LostAt time.Time
	// ClosedAt is when the client closed a peer connection, or zero.
	ClosedAt time.Time
	// Offer is the id of the last offer, sent at OfferedAt.
	Offer     uint32
	OfferedAt time.Time
}

// End describes why a session ended and what the client should do next.
type End struct {
	Reason livekit.DisconnectReason
	Action livekit.LeaveRequest_Action
}

// Check returns a non-nil End if the session has timed out. unanswered is the ID of the outstanding offer, or 0.
func (s *Session) Check(now time.Time, unanswered uint32) *End {
	lost := now.Sub(s.LostAt)
	switch {
	case !s.ClosedAt.IsZero() && now.Sub(s.ClosedAt) > LeaveTimeout:
		return &End{livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT}
	case s.State >= Moving && !s.Socket && lost > ResumeWithin:
		return &End{livekit.DisconnectReason_MIGRATION, livekit.LeaveRequest_RECONNECT}
	case s.State == Failing && !s.Socket && lost > FailedWithin:
		return &End{livekit.DisconnectReason_CONNECTION_TIMEOUT, livekit.LeaveRequest_DISCONNECT}
	case !s.Socket && !s.Connected && lost > ResumeWithin:
		return &End{livekit.DisconnectReason_SIGNAL_CLOSE, livekit.LeaveRequest_RECONNECT}
	case s.Socket && unanswered != 0 && unanswered == s.Offer && now.Sub(s.OfferedAt) > AnswerWithin:
		// The IDs must match, because a newer offer that has not been sent yet must not time out.
		return &End{livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT}
	case !s.Active && now.Sub(s.Began) > ActiveWithin:
		return &End{livekit.DisconnectReason_JOIN_FAILURE, livekit.LeaveRequest_DISCONNECT}
	}
	return nil
}

func (s *Session) Lost(now time.Time) { s.Socket, s.LostAt = false, now }

// Resumed records that the client has a new socket. The last offer is resent on the new socket, so the answer timeout
// restarts.
func (s *Session) Resumed(now time.Time) {
	s.State, s.Socket, s.LostAt, s.OfferedAt = Present, true, now, now
}
