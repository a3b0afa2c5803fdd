package data

import (
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/limits/rejection"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// The key agreement of an encrypted meeting must work while the chat is closed or flooded. Its messages therefore have
// a rate limit of their own, instead of the permission to publish data and the room's limit. Pages repeat lost ones.

// A key holder sends up to 18 messages per second, and about 55 more when it takes over a full room.
const keyRate, keyBurst = 20, 60

const (
	// earlyKeysTime follows a client's last livekit.KeyPacket. Its data channels are up by then, or it has asked again.
	earlyKeysTime = 7 * time.Second
	// earlyKeysBytes holds a few lists of a full room. Beyond it, senders could overflow the client's socket.
	earlyKeysBytes = 128 << 10
)

// earlyKeys says whether a client gets key messages on its signalling connection.
type earlyKeys struct {
	until time.Time
	bytes int // sent so far
}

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

// PublishSignalled takes the content of a livekit.KeyPacket.
func (c *Client) PublishSignalled(raw []byte) {
	if !isKeyMessage(c.p.Info(), raw) {
		c.hub.node.Refuse(rejection.Data)
		return
	}
	c.earlyKeys.until = c.hub.node.Now().Add(earlyKeysTime)
	c.Publish(true, raw)
}

// signalKeyMessage sends a packet on the signalling connection if the client expects it there, and reports whether so.
func (c *Client) signalKeyMessage(d *roompb.Data) bool {
	early := &c.earlyKeys
	if early.until.IsZero() {
		return false
	}
	if c.hub.node.Now().After(early.until) {
		early.until = time.Time{}
		return false
	}
	if d.Sender == "" || early.bytes+len(d.Packet) > earlyKeysBytes || !isControl(d) {
		return false
	}
	early.bytes += len(d.Packet)
	c.p.Tell(&livekit.KeyPacket{Packet: d.Packet})
	return true
}
