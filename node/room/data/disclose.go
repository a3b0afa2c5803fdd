package data

import (
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/disclosure"
	"maille/node/room/roster"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// mayReceive asks the room's rule about a packet. made is zero for one that is never stored.
func (r *recipient) mayReceive(info *livekit.ParticipantInfo, d *roompb.Data, made time.Time) bool {
	item := disclosure.Item{Kind: disclosure.Message, To: d.Destinations, Made: made}
	switch {
	case d.Metrics:
		item.Kind = disclosure.Metrics
	case d.Subtitle:
		item.Kind = disclosure.Subtitle
	case d.Aside:
		item.Kind = disclosure.Aside
	}
	to := disclosure.Recipient{Info: info, Admitted: []disclosure.Period{{From: r.session.JoinedAt()}}}
	return info.Identity != d.Sender && disclosure.Allows(to, item)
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
