package data

import (
	"google.golang.org/protobuf/proto"

	"maille/node/limits/rejection"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// The key agreement of an encrypted meeting must work while the chat is closed or flooded. Its messages therefore have
// a rate limit of their own, instead of the permission to publish data and the room's limit. Pages repeat lost ones.

// A key holder sends up to 10 messages per second, and 13 more when it takes over a full room.
const keyRate, keyBurst = 20, 60

// isKeyMessage reports whether a client's packet belongs to the key agreement.
func isKeyMessage(sender *livekit.ParticipantInfo, raw []byte) bool {
	if !livekit.Encrypts(sender) || len(raw) > maxPacketBytes {
		return false
	}
	p := new(livekit.DataPacket)
	return proto.Unmarshal(raw, p) == nil && p.Sequence == 0 && p.GetUser().GetTopic() == livekit.KeysTopic
}

func (c *Client) publishKeyMessage(d *roompb.Data) {
	if c.keyMessages.Take(1, int64(c.hub.node.Now().Sub(c.hub.crowded.opened)), keyRate, keyBurst) {
		c.publish(d)
	} else {
		c.hub.node.Refuse(rejection.Data)
	}
}
