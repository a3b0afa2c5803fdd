package browser

import (
	"maille/proto/livekit"
)

// This file has what a page adds with Config.BuiltInPage.

// WriteChat sends a chat message as a text stream. It returns false if the data channel has not opened yet.
func (p *Page) WriteChat(id string) (written bool) {
	p.call(func() {
		written = p.peer != nil && p.peer.channelOpened && !p.attempting
		if !written {
			return
		}
		text := &livekit.DataStream_Header_TextHeader{TextHeader: new(livekit.DataStream_TextHeader)}
		header := &livekit.DataStream_Header{StreamId: id, Topic: livekit.ChatTopic, ContentHeader: text}
		chunk := &livekit.DataStream_Chunk{StreamId: id, Content: []byte(id)}
		for _, packet := range []*livekit.DataPacket{
			{Value: &livekit.DataPacket_StreamHeader{StreamHeader: header}},
			{Value: &livekit.DataPacket_StreamChunk{StreamChunk: chunk}},
			{Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: &livekit.DataStream_Trailer{StreamId: id}}},
		} {
			p.reliable.sequence++
			packet.Sequence = p.reliable.sequence
			p.peer.send(&message{id: id, packet: packet})
		}
	})
	return written
}

// AcknowledgedBy returns the node whose receipt covers the message, or "".
func (p *Page) AcknowledgedBy() (node string) {
	p.call(func() { node = p.reliable.acknowledgedBy })
	return node
}

func (p *Page) noteReceipt(r *livekit.DataReceipt) {
	if r.GetSequence() > 0 && r.Sequence == p.reliable.sequence {
		p.reliable.acknowledgedBy = p.node
	}
}
