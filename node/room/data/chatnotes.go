package data

import (
	"google.golang.org/protobuf/proto"

	"maille/node/limits/rejection"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// A page confirms each private message with a note to its sender, and deletes one with a note to its reader. That must
// work after the hosts have closed the chat, so in a meeting these notes have a rate limit of their own instead of the
// permission to publish data. The permissions of an application's token have no exception.

const (
	// A page sends up to 5 notes per second, and repeats what gets no answer.
	noteRate, noteBurst = 10, 20
	// maxNoteBytes fits the 20 IDs of a page's note, and the longest identity.
	maxNoteBytes = 2 << 10
)

// isChatNote reports whether a packet is a note of a meeting's participant to one other participant.
func isChatNote(sender *livekit.ParticipantInfo, raw []byte) bool {
	seated := sender.Attributes[livekit.SeatAttribute] != "" && !sender.Permission.GetCanUpdateMetadata()
	if !seated || len(raw) > maxNoteBytes {
		return false
	}
	p := new(livekit.DataPacket)
	if proto.Unmarshal(raw, p) != nil || p.Sequence != 0 {
		return false
	}
	u := p.GetUser()
	return u.GetTopic() == livekit.ChatNoteTopic && len(p.DestinationIdentities) == 1 &&
		len(u.DestinationIdentities)+len(u.DestinationSids) == 0
}

func (c *Client) publishChatNote(d *roompb.Data) {
	if c.chatNotes.Take(1, int64(c.hub.node.Now().Sub(c.hub.crowded.opened)), noteRate, noteBurst) {
		c.publish(d)
	} else {
		c.hub.node.Refuse(rejection.Data)
	}
}
