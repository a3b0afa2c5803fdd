package room

import (
	"strings"

	"maille/node/room/media"
	"maille/proto/livekit"
)

// tokenFor returns a token that takes the participant's current state to another room.
func (p *Participant) tokenFor(room string) string {
	c := p.Current()
	c.Session, c.Job, c.RoomConfig, c.RoomPreset = nil, nil, nil, ""
	c.Video, c.Moved, c.Muted = c.Video.MovedTo(room), true, media.MissedMutes(p.history)
	if regions := p.room.regions(); len(regions) > 0 {
		c.LimitRegions(strings.Join(regions, ","))
	}
	return p.room.env.Token(c)
}

// move ends the session. Its tombstone keeps the token for a client that does not receive it now.
func (p *Participant) move(token string) {
	p.moveToken = token
	p.write(&livekit.SignalResponse{Message: &livekit.SignalResponse_RefreshToken{RefreshToken: token}})
	p.room.remove(p, livekit.DisconnectReason_MIGRATION, livekit.LeaveRequest_RECONNECT)
}
