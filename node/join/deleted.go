package join

import (
	"context"

	"maille/node/room"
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

// refuseDeleted answers a client that is reconnecting to a deleted room, so that it stops trying.
func refuseDeleted(j *signal.Join) (signal.Session, error) {
	if !j.Reconnect && !ignoresFirstLeave(j) {
		return nil, signal.ErrRoomMissing
	}
	return deletedSession{j}, nil
}

func ignoresFirstLeave(j *signal.Join) bool {
	return j.Client.GetSdk() == livekit.ClientInfo_JS
}

// deletedSession only tells the client that its room was deleted.
type deletedSession struct{ join *signal.Join }

func (d deletedSession) Run(_ context.Context, c signal.Conn) error {
	const reason = livekit.DisconnectReason_ROOM_DELETED
	// If the first write fails, so does the second.
	switch j := d.join; {
	case !ignoresFirstLeave(j):
	case j.Reconnect:
		_ = c.Write(livekit.Respond(new(livekit.ReconnectResponse)))
	default:
		_ = c.Write(livekit.Respond(&livekit.JoinResponse{
			Room: &livekit.Room{Name: j.Room, Sid: formerRoom(j)},
			Participant: &livekit.ParticipantInfo{
				Sid: j.Claims.Session.Sid, Identity: j.Identity, State: livekit.ParticipantInfo_DISCONNECTED, DisconnectReason: reason,
			},
			ServerInfo: &livekit.ServerInfo{Protocol: room.Protocol}, SubscriberPrimary: !j.SinglePC,
		}))
	}
	return c.Write(livekit.Respond(&livekit.LeaveRequest{Reason: reason, Action: livekit.LeaveRequest_DISCONNECT}))
}
