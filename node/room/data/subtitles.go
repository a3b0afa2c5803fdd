package data

import (
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// SendSubtitle broadcasts packets in a speaker's name. They travel as the server's own, so that they reach the speaker too
// and do not depend on the speaker's session. They are as old as the speech, which keeps them from those who have
// joined since.
func (h *Hub) SendSubtitle(speaker string, age time.Duration, packets []*livekit.DataPacket) {
	for _, p := range packets {
		p.ParticipantIdentity = speaker
		if b, err := proto.Marshal(p); err == nil {
			h.route(&roompb.Data{Packet: b, Reliable: true, Subtitle: true, AgeMs: uint64(max(0, age.Milliseconds()))})
		}
	}
}

// Notify sends a packet from this node to the client. Another node does not replay it.
func (c *Client) Notify(u *livekit.UserPacket) {
	if b, err := proto.Marshal(&livekit.DataPacket{Value: &livekit.DataPacket_User{User: u}}); err == nil {
		c.receive(b)
	}
}
