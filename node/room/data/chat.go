package data

import (
	"iter"
	"strings"

	"google.golang.org/protobuf/proto"

	"maille/node/room/delivery"
	"maille/node/room/events"
	"maille/node/room/quirks"
	"maille/proto/livekit"
)

// The sender's node reports the built-in page's chat as it forwards it. It reads no other application's packets.

// maxChatChunks holds the 16 KiB of a message that pages show, in the page's chunks of 15,000 bytes.
const maxChatChunks = 2

// reportChat calls OnChat if a packet completes a local page's message.
func (h *Hub) reportChat(e *delivery.Entry) {
	c := h.clients[e.Sender]
	if c == nil || !c.p.Quirks().Has(quirks.DataReceipts) || c.p.Info().Permission.GetHidden() {
		return
	}
	// The log also has the start of a message that the sender's previous node has accepted.
	if m, ok := readChat(h.packets.SentUpTo(e)); ok {
		m.Sender, m.Age = c.p.Info(), h.node.Now().Sub(e.At())
		h.OnChat(m)
	}
}

// readChat takes one sender's packets, newest first. They must be the trailer, the chunks and the header of a text
// stream to the whole room, which is what the page writes and what other pages show.
func readChat(packets iter.Seq[*delivery.Entry]) (m events.Chat, ok bool) {
	var chunks []*livekit.DataStream_Chunk
	for e := range packets {
		p := new(livekit.DataPacket)
		if len(e.Destinations) > 0 || proto.Unmarshal(e.Packet, p) != nil {
			break
		}
		header, chunk, trailer := p.GetStreamHeader(), p.GetStreamChunk(), p.GetStreamTrailer()
		switch {
		case m.ID == "" && trailer.GetStreamId() != "" && trailer.Reason == "":
			m.ID = trailer.StreamId
		case m.ID != "" && chunk.GetStreamId() == m.ID && len(chunks) < maxChatChunks:
			chunks = append([]*livekit.DataStream_Chunk{chunk}, chunks...)
		case m.ID != "" && header.GetStreamId() == m.ID && isChatHeader(header):
			m.Text, m.File = textOf(chunks), header.Attributes[livekit.ChatFileAttribute]
			return m, strings.TrimSpace(m.Text) != ""
		default:
			return m, false
		}
	}
	return m, false
}

func isChatHeader(h *livekit.DataStream_Header) bool {
	return h.Topic == livekit.ChatTopic && h.GetTextHeader() != nil && h.InlineContent == nil && h.Compression == 0
}

// textOf returns "" unless the chunks are numbered in order.
func textOf(chunks []*livekit.DataStream_Chunk) string {
	var text []byte
	for i, chunk := range chunks {
		if chunk.ChunkIndex != uint64(i) {
			return ""
		}
		text = append(text, chunk.Content...)
	}
	return strings.ToValidUTF8(string(text), "\uFFFD")
}
