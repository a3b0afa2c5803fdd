package signal

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"maille/node/limits/valuelimit"
	"maille/proto/livekit"
)

// countValues returns the number of fields and list elements that decode would produce.
func countValues(text bool, b []byte, m proto.Message) int {
	if text {
		return valuelimit.CountJSON(b)
	}
	return valuelimit.CountProtobuf(b, m.ProtoReflect().Descriptor())
}

// decode decodes one frame: protobuf, or protojson in a text frame. Unknown fields are ignored, because LiveKit's
// protocol gains new fields over time.
func decode(text bool, b []byte, m proto.Message) (err error) {
	if text {
		err = protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(b, m)
	} else {
		err = proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(b, m)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBadMessage, err)
	}
	return nil
}

func encode(text bool, m proto.Message) ([]byte, error) {
	if text {
		return protojson.Marshal(m)
	}
	return proto.Marshal(m)
}

// socket implements Conn for one upgraded request.
type socket struct {
	*Socket
	now      func() time.Time
	answered func(*livekit.SignalResponse) // passes the session's first response to Config.Answered
	passPing atomic.Bool                   // see AskForPing
	// settledAt is when a client with quirks.FragileResume has finished its resume, and zero for other clients.
	settledAt time.Time
}

// pingWanted is the timestamp that marks the result of AskForPing.
const pingWanted = 1

// AskForPing returns a response that makes Conn.Read return the client's next ping, which shows that signalling works.
// It also passes through a proxy.
func AskForPing() *livekit.SignalResponse {
	return &livekit.SignalResponse{Message: &livekit.SignalResponse_Pong{Pong: pingWanted}}
}

func (s *socket) Read(ctx context.Context) (*livekit.SignalRequest, error) {
	for {
		req := new(livekit.SignalRequest)
		if err := s.Receive(ctx, req); err != nil {
			return nil, err
		}
		if pong := s.pong(req); pong != nil {
			if err := s.Write(pong); err != nil {
				return nil, err
			}
			if wanted := s.passPing.Swap(false); wanted {
				return req, nil
			}
		} else if req.Message != nil { // nil for an unknown request type
			return req, nil
		}
	}
}

// pong returns the response to a ping, and nil for other requests. livekit-client sends both
// types of ping and computes the round-trip time from ping_req.
func (s *socket) pong(req *livekit.SignalRequest) *livekit.SignalResponse {
	switch m := req.GetMessage().(type) {
	case *livekit.SignalRequest_Ping:
		return s.plainPong()
	case *livekit.SignalRequest_PingReq:
		return &livekit.SignalResponse{Message: &livekit.SignalResponse_PongResp{PongResp: &livekit.Pong{
			LastPingTimestamp: m.PingReq.GetTimestamp(), Timestamp: s.now().UnixMilli(),
		}}}
	}
	return nil
}

// plainPong returns a pong that does not refer to a particular ping, so clients accept it even when unsolicited.
func (s *socket) plainPong() *livekit.SignalResponse {
	return &livekit.SignalResponse{Message: &livekit.SignalResponse_Pong{Pong: s.now().UnixMilli()}}
}

func (s *socket) Write(m *livekit.SignalResponse) error {
	if m.GetPong() == pingWanted {
		s.passPing.Store(true)
		return nil
	}
	if leave := m.GetLeave(); leave != nil && leave.Action == livekit.LeaveRequest_DISCONNECT {
		s.noCloseFrame.Store(false) // an abrupt close could overtake the message, and the client would reconnect
	}
	err := s.Send(m)
	if err == nil {
		s.answered(m)
	}
	return err
}
