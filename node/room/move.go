package room

import (
	"maille/proto/livekit"
)

// move ends the session. Its tombstone keeps the token for a client that does not receive it now.
func (p *Participant) move(token string) {
	p.moveToken = token
	p.write(&livekit.SignalResponse{Message: &livekit.SignalResponse_RefreshToken{RefreshToken: token}})
	p.room.remove(p, livekit.DisconnectReason_MIGRATION, livekit.LeaveRequest_RECONNECT)
}
