package data

import (
	"google.golang.org/protobuf/proto"

	"maille/node/room/delivery"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// routeReliable numbers a packet and sends it to every node, because a recipient may be about to move to any of them.
func (h *Hub) routeReliable(d *roompb.Data) {
	h.packets.Number(d, h.node.Now())
	if d.Labeled || d.Sequence == 0 {
		label(d)
	}
	for node := range h.exchange.Nodes() {
		h.exchange.SendReliable(node, d, h.packets.LaneOf(d.Origin))
	}
	h.Deliver(d)
}

// label writes a sid and a sequence number into a packet that lacks one of them. SDKs use the pair to drop duplicates
// and to report what they have received. They look up the sender by its identity.
func label(d *roompb.Data) {
	d.Labeled = true
	p := new(livekit.DataPacket)
	p.ParticipantSid, p.Sequence = delivery.Label(d)
	// Protobuf decoders keep the last value of a field that occurs twice.
	b, err := proto.MarshalOptions{}.MarshalAppend(d.Packet, p)
	if d.Labeled = err == nil && len(b) <= maxPacketBytes; d.Labeled {
		d.Packet = b
	}
}

func (h *Hub) deliverEntries(entries []*delivery.Entry) {
	for _, e := range entries {
		h.backlog.Add(e)
		h.fanOut(e, func(r *recipient) bool { return r.flow != arriving && r.session.Needs(e, r.receipts) })
		h.reportChat(e)
	}
}

// Greet sends a node the state that it needs to take over this room's sessions.
func (h *Hub) Greet(node string) {
	for _, m := range h.packets.State(h.node.Now()) {
		h.exchange.Tell(node, m)
	}
}

// Sync handles another node's report, or its request for packets.
func (h *Hub) Sync(node string, m *roompb.DataSync) {
	now := h.node.Now()
	h.packets.Merge(node, m, now)
	if m.Fetch != nil && !h.exchange.Backlogged(node) { // the node repeats its request
		for _, d := range h.packets.Supply(m.Fetch.Numbers, now) {
			h.exchange.SendReliable(node, d, h.packets.LaneOf(d.Origin))
		}
	}
	if m.Offer != nil {
		h.fetch()
	}
}

func (h *Hub) fetch() {
	for node, m := range h.packets.Fetches(h.node.Now(), h.node.Linked) {
		h.exchange.Tell(node, m)
	}
}

func (h *Hub) report() {
	for _, m := range h.packets.Changes(h.node.Now()) {
		h.exchange.TellAll(m)
	}
}

func (h *Hub) Tick() {
	now := h.node.Now()
	position := h.packets.Position()
	for _, c := range h.clients {
		c.checkAcknowledged(position)
	}
	for _, c := range h.clients {
		h.packets.Session(c.p.Info().Sid, now) // keeps a session that is not in the roster yet
		c.publishInOrder()
		c.advanceReceipt()
	}
	h.deliverEntries(h.packets.Tick(now, func(sid string) bool { return h.roster.BySid(sid) != nil }))
	h.backlog.Tick(now, h.packets.Knows)
	h.sendReactionTotals(now)
	h.report()
	h.fetch()
	h.expireRequests(now)
}
