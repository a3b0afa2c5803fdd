package join

import (
	"context"
	"errors"

	"google.golang.org/protobuf/proto"

	"maille/node/room"
	"maille/node/room/quirks"
	"maille/node/signal"
	"maille/proto/livekit"
)

// formerRoom returns the SID of the room for which a node refreshed the client's token, or "" for a backend's token.
func formerRoom(j *signal.Join) string {
	if j.Claims.Session == nil {
		return ""
	}
	return j.Claims.Session.Room
}

// meansDeleted reports whether a join failed with err because the client's former room was deleted. If joins may create
// the room, only its deletion can make it missing, and the leader may know that before this node.
func (s *Service) meansDeleted(j *signal.Join, err error) bool {
	sid := formerRoom(j)
	return errors.Is(err, signal.ErrRoomMissing) && sid != "" && (s.rooms.Deleted(sid) || s.rooms.AutoCreates(j.Room))
}

// validateDeleted returns err, unless answerDeleted would accept the client's WebSocket. A client validates after its
// WebSocket has failed. It must then try again, or it would miss the reason or its new room.
func (s *Service) validateDeleted(j *signal.Join, err error) error {
	if !s.meansDeleted(j, err) {
		return err
	}
	moveToken, _ := s.rooms.MissedMove(j)
	if moveToken != "" || j.Reconnect || quirks.Of(j.Client, j.SinglePC).Has(quirks.IgnoresFirstLeave) {
		return nil
	}
	return err
}

// answerDeleted answers a client that is reconnecting to a deleted room, so that it stops trying. If the participant was
// moved out before the deletion, as from a breakout room, the client is sent to its new room instead.
func (s *Service) answerDeleted(ctx context.Context, j *signal.Join) (signal.Session, error) {
	switch token, _ := s.rooms.MissedMove(j); {
	case token != "" && j.Reconnect:
		return refusal{&livekit.LeaveRequest{Reason: livekit.DisconnectReason_MIGRATION, Action: livekit.LeaveRequest_RECONNECT, CanReconnect: true}}, nil
	case token != "":
		return s.joinMoved(ctx, j, token)
	}
	leave := &livekit.LeaveRequest{Reason: livekit.DisconnectReason_ROOM_DELETED, Action: livekit.LeaveRequest_DISCONNECT}
	switch needsResponse := quirks.Of(j.Client, j.SinglePC).Has(quirks.IgnoresFirstLeave); {
	case j.Reconnect && needsResponse:
		return refusal{new(livekit.ReconnectResponse), leave}, nil
	case j.Reconnect:
		return refusal{leave}, nil
	case needsResponse:
		return refusal{&livekit.JoinResponse{
			Room: &livekit.Room{Name: j.Room, Sid: formerRoom(j)},
			Participant: &livekit.ParticipantInfo{
				Sid: j.Claims.Session.Sid, Identity: j.Identity, State: livekit.ParticipantInfo_DISCONNECTED, DisconnectReason: leave.Reason,
			},
			ServerInfo: &livekit.ServerInfo{Protocol: room.Protocol}, SubscriberPrimary: !j.SinglePC,
		}, leave}, nil
	}
	return nil, signal.ErrRoomMissing
}

// refusal is a session that sends its messages and ends.
type refusal []proto.Message

func (r refusal) Run(_ context.Context, c signal.Conn) error {
	for _, m := range r {
		if err := c.Write(livekit.Respond(m)); err != nil {
			return err
		}
	}
	return nil
}
