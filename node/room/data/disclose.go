package data

import (
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/disclosure"
	"maille/node/room/roster"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// mayReceive asks the room's rule about a packet. made is zero for one that is never stored.
func (r *recipient) mayReceive(
	info *livekit.ParticipantInfo, d *roompb.Data, made time.Time, clock disclosure.Clock,
) bool {
	item := disclosure.Item{Kind: disclosure.Message, To: d.Destinations, Made: made}
	switch {
	case d.Metrics:
		item.Kind = disclosure.Metrics
	case d.Subtitle:
		item.Kind = disclosure.Subtitle
	case d.Aside:
		item.Kind = disclosure.Aside
	case livekit.Sidelined(info) && isControl(d): // only for them is it worth decoding the packet
		item.Kind = disclosure.Control
	}
	return info.Identity != d.Sender && disclosure.Allows(disclosure.Session(info, r.session.JoinedAt(), clock), item)
}

// noticePrefix starts the topics of the messages that nodes send.
const noticePrefix = "maille."

// isControl reports whether a packet is a disclosure.Control.
func isControl(d *roompb.Data) bool {
	p := new(livekit.DataPacket)
	_ = proto.Unmarshal(d.Packet, p) // a node has encoded it
	topic := p.GetUser().GetTopic()
	if d.Sender != "" {
		return topic == livekit.KeysTopic
	}
	return strings.HasPrefix(topic, noticePrefix) || p.GetRpcRequest() != nil
}

// discloses asks the room's rule about a member's data track or blobs.
func (h *Hub) discloses(to *livekit.ParticipantInfo, kind disclosure.Kind, from *roster.Member, track string) bool {
	item := disclosure.Item{Kind: kind, From: from, Wrote: h.crowd.Wrote(from.Info.Identity), Track: track}
	return disclosure.Allows(disclosure.Recipient{Info: to}, item)
}

// isAside reports whether a new packet is a disclosure.Aside. Its sender's node decides that once, because the packet
// can be replayed after the sender has left.
func (h *Hub) isAside(sender *livekit.ParticipantInfo, packet []byte) bool {
	if !livekit.InAudience(sender) || sender.Permission.GetCanPublish() || h.crowd.Wrote(sender.Identity) {
		return false
	}
	p := new(livekit.DataPacket)
	_ = proto.Unmarshal(packet, p) // this node has encoded it
	switch p.Value.(type) {
	case *livekit.DataPacket_User:
		return reactionOf(packet) != ""
	case *livekit.DataPacket_ChatMessage, *livekit.DataPacket_StreamHeader, *livekit.DataPacket_StreamChunk,
		*livekit.DataPacket_StreamTrailer:
		return false
	}
	return true
}
