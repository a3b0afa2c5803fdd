package data

import (
	"bytes"
	"encoding/json"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/quirks"
	"maille/proto/livekit"
	roompb "maille/proto/room"
	"maille/relay/leaky"
)

// In a crowd, every message costs one packet per participant. This file keeps that cost from growing with the number of
// senders too.

// Crowd is what a Hub needs to know about the participants' lists.
type Crowd interface {
	// Introduce announces a participant to the local clients before its first data packet is delivered. wrote means
	// that the packet is a message to the whole room.
	Introduce(identity string, wrote bool)
	// Wrote is clientview.Participants.Wrote.
	Wrote(identity string) bool
	// Listener is clientview.Participants.Listener.
	Listener(identity string) bool
	// Crowded is clientview.Participants.Crowded.
	Crowded() bool
}

const (
	// The listeners of a room may broadcast listenerRate packets per second, which is ten of the page's chat messages.
	// Each node gets an equal share, and a burst of listenerBurst.
	listenerRate, listenerBurst = 40, 60
	// totalsInterval is how often the reactions that have been counted are sent.
	totalsInterval = 700 * time.Millisecond
	// Reactions that exceed these limits are treated as other messages, or not counted.
	maxReactionSize, maxReactionName, maxReactionKinds = 512, 40, 16
)

// The values of "type" in the JSON payload of a user packet without a topic.
const (
	reactionType = "reactionReceived" // also used by La Suite Meet
	totalsType   = "reactionTotals"
)

// crowdState is part of a Hub.
type crowdState struct {
	messages  leaky.Bucket
	opened    time.Time // the zero point of the bucket's clock
	reactions map[string]int
	sentAt    time.Time
}

// reactionOf returns the name of the reaction in a packet, or "".
func reactionOf(packet []byte) string {
	if len(packet) > maxReactionSize || !bytes.Contains(packet, []byte(reactionType)) {
		return ""
	}
	var p livekit.DataPacket
	var payload struct {
		Type string
		Data struct{ Emoji string }
	}
	if proto.Unmarshal(packet, &p) != nil || p.GetUser().GetTopic() != "" ||
		json.Unmarshal(p.GetUser().GetPayload(), &payload) != nil ||
		payload.Type != reactionType || len(payload.Data.Emoji) > maxReactionName {
		return ""
	}
	return payload.Data.Emoji
}

// getsTotals reports whether a client is sent the totals of the listeners' reactions, instead of each one. Other
// applications would not understand them.
func (c *Client) getsTotals() bool {
	return c.p.Quirks().Has(quirks.PageExtensions) || livekit.InAudience(c.p.Info())
}

// mayWait reports whether a packet is a listener's broadcast in a crowd. The clients that get totals receive those in
// batches.
func (h *Hub) mayWait(d *roompb.Data) bool {
	return d.Reliable && len(d.Destinations) == 0 && h.crowd.Crowded() && h.crowd.Listener(d.Sender)
}

// countReaction reports whether a packet is a listener's reaction, and then counts it.
func (h *Hub) countReaction(d *roompb.Data) bool {
	if len(d.Destinations) > 0 || !h.crowd.Listener(d.Sender) {
		return false
	}
	name := reactionOf(d.Packet)
	if all := h.crowded.reactions; name != "" && (all[name] > 0 || len(all) < maxReactionKinds) {
		all[name]++
	}
	return name != ""
}

func (h *Hub) sendReactionTotals(now time.Time) {
	state := &h.crowded
	if len(state.reactions) == 0 || now.Sub(state.sentAt) < totalsInterval {
		return
	}
	// Neither can fail for these values.
	payload, _ := json.Marshal(map[string]any{"type": totalsType, "data": state.reactions})
	packet, _ := proto.Marshal(&livekit.DataPacket{
		Value: &livekit.DataPacket_User{User: &livekit.UserPacket{Payload: payload}},
	})
	clear(state.reactions)
	state.sentAt = now
	for _, c := range h.clients {
		if c.getsTotals() {
			c.receive(packet) // not retained for a resume
		}
	}
}

// exceedsRoomLimit charges a listener's new broadcast to the room. The page repeats a packet until it is accepted, and
// shows it as pending meanwhile. Other applications are only limited in a webinar's audience.
func (c *Client) exceedsRoomLimit(d *roompb.Data) bool {
	h := c.hub
	repeated := d.Sequence != 0 && d.Sequence != c.session.Sequence()+1 && c.p.Quirks().Has(quirks.DataReceipts)
	if len(d.Destinations) > 0 || repeated || !c.getsTotals() || !h.crowd.Listener(d.Sender) ||
		reactionOf(d.Packet) != "" {
		return false
	}
	nodes := 1
	for node := range h.exchange.Nodes() {
		nodes += min(h.roster.Count(node), 1)
	}
	now := int64(h.node.Now().Sub(h.crowded.opened))
	return !h.crowded.messages.Take(1, now, listenerRate/float64(nodes), listenerBurst)
}
