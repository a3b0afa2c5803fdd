package whip

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"maille/node/rtc/sdp"
	"maille/node/signal"
	"maille/proto/livekit"
	"maille/relay/fault"
)

const (
	// answerTimeout limits the wait for the room's SDP answer. OBS waits 8 s for the HTTP response.
	answerTimeout = 7 * time.Second
	// leaveTimeout limits how long a DELETE waits for the participant to leave.
	leaveTimeout = 5 * time.Second
	// A client may restart ICE maxRestarts times per restartWindow. The room disconnects a participant that restarts
	// more than 8 times a minute, and a rejected PATCH must not end the session (RFC 9725 section 4.3.3).
	maxRestarts   = 6
	restartWindow = time.Minute
)

// session is one WHIP or WHEP session. It acts as the signalling client for its participant.
type session struct {
	id    string
	owner string // room and identity
	conn  *conn
	unit  *fault.Unit   // a panic closes conn, which ends the session
	ended chan struct{} // closed when the room's signal.Session has ended
	// joined, if not nil, is called from the room's event loop when the room accepts the participant.
	joined func(*livekit.JoinResponse)
	stream Stream // nil unless the client is the encoder of an ingress

	// patchLock is a one-slot semaphore, held by requests that modify the fields below.
	patchLock chan struct{}
	offer     *offer
	offerID   uint32
	etag      string // identifies the current ICE session
	restarts  []time.Time

	mu           sync.Mutex // guards the fields below
	viewer       *viewer    // nil for WHIP
	servers      []*livekit.ICEServer
	leave        *livekit.LeaveRequest
	roomSid, sid string
	answers      chan *livekit.SessionDescription // capacity 1; holds the latest answer
}

func newSession(id, owner string, o *offer, v *viewer) *session {
	s := &session{
		id: id, owner: owner, offer: o, offerID: 1, viewer: v, ended: make(chan struct{}),
		patchLock: make(chan struct{}, 1), answers: make(chan *livekit.SessionDescription, 1),
	}
	s.conn = newConn(func(m *livekit.SignalResponse) { _ = s.unit.Do(func() { s.receive(m) }) })
	return s
}

// receive handles a message from the room. It runs in the room's event loop, so it must not block.
func (s *session) receive(m *livekit.SignalResponse) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch m := m.Message.(type) {
	case *livekit.SignalResponse_Join:
		s.servers, s.roomSid, s.sid = m.Join.IceServers, m.Join.Room.GetSid(), m.Join.Participant.GetSid()
		if s.joined != nil {
			s.joined(m.Join)
		}
	case *livekit.SignalResponse_Answer:
		select {
		case <-s.answers:
		default:
		}
		s.answers <- &livekit.SessionDescription{Sdp: m.Answer.Sdp, Id: m.Answer.Id}
	case *livekit.SignalResponse_Update:
		s.reportPublishing(m.Update.Participants)
	case *livekit.SignalResponse_Leave:
		s.leave = &livekit.LeaveRequest{Reason: m.Leave.Reason}
	}
	if s.viewer != nil {
		s.conn.send(s.viewer.handle(m)...)
	}
}

func (s *session) answer(ctx context.Context) (*sdp.Description, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	for {
		select {
		case a := <-s.answers:
			if a.Id == s.offerID {
				return sdp.Parse(a.Sdp), nil
			}
		case <-s.ended:
			return nil, s.refusal()
		case <-ctx.Done():
			return nil, signal.Unavailable("the room did not answer in time; try again", ctx.Err())
		}
	}
}

// refusal returns the error for a session that the room ended before answering its offer.
func (s *session) refusal() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch s.leave.GetReason() {
	case livekit.DisconnectReason_JOIN_FAILURE:
		return signal.Unavailable("the room is full, or the participant was removed from it", nil)
	case livekit.DisconnectReason_STATE_MISMATCH:
		return refuse(http.StatusUnprocessableEntity, "the offer was rejected; see the log of the node that serves the room for the reason")
	case livekit.DisconnectReason_DUPLICATE_IDENTITY:
		return refuse(http.StatusConflict, "another session has started with the same identity")
	}
	return signal.Unavailable("the room ended the session; try again", errors.New(s.leave.GetReason().String()))
}

// restartICE resends the offer with the client's new ICE credentials and returns the room's answer.
func (s *session) restartICE(ctx context.Context, f fragment, now time.Time) (*sdp.Description, error) {
	if len(s.restarts) == maxRestarts {
		if now.Sub(s.restarts[0]) < restartWindow {
			return nil, refuse(http.StatusTooManyRequests, "ICE restarted %d times within a minute; wait before the next restart", maxRestarts)
		}
		s.restarts = s.restarts[1:]
	}
	s.restarts = append(s.restarts, now)
	s.offer.restart(f)
	s.offerID++
	s.conn.send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Offer{Offer: s.offer.description(s.offerID)}})
	return s.answer(ctx)
}

func (o *offer) description(id uint32) *livekit.SessionDescription {
	return &livekit.SessionDescription{Type: "offer", Sdp: o.sdp.String(), Id: id}
}

// end makes the participant leave, and waits up to leaveTimeout for it to do so.
func (s *session) end() {
	s.conn.send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Leave{Leave: &livekit.LeaveRequest{}}})
	timeout := time.NewTimer(leaveTimeout)
	defer timeout.Stop()
	select {
	case <-s.ended:
	case <-timeout.C:
		s.conn.Close(signal.CloseGoingAway, "")
	}
}
