package data

import (
	"maille/node/room/delivery"
	"maille/node/room/quirks"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// A client that resumes on the same node keeps its SCTP association, which retransmits whatever it has missed. A client
// that moves to another node starts a new association, so the new node has to replay.

// flow says whether reliable packets are sent to a client.
type flow uint8

const (
	flowing flow = iota
	// arriving: the client has moved here and has not sent its sync_state. It would discard a replay that follows a
	// newer packet.
	arriving
	// leaving: the client has been asked to move. Its next node could not know about later packets, and would repeat
	// them, so they wait in the backlog.
	leaving
)

// recipient selects the reliable packets for one local participant.
type recipient struct {
	session  *delivery.Session
	receipts delivery.Receipts
	flow     flow
}

// checkpoint relates a position in the log to the bytes that had been written to a client by then.
type checkpoint struct {
	serial   uint64          // 0 if packets before the position were still in the backlog
	position delivery.Cursor // nil once the client has acknowledged the bytes
	written  uint64
}

// Open adds the client to the room. moved is true if its session started on another node.
func (c *Client) Open(moved bool) {
	h, info, now := c.hub, c.p.Info(), c.hub.node.Now()
	h.clients[info.Identity] = c
	c.reader.RaisesAbort = quirks.RaisesStreamAbort(c.p.Join().Client)
	if moved {
		c.session, c.flow = h.packets.Session(info.Sid, now), arriving
		return
	}
	c.session, c.checkpoint.serial = h.packets.Join(info.Sid, now), h.packets.Serial()
	h.report()
}

// Expect records the sessions that a resuming client's token lists. They are entitled to all later packets, even if every
// node that saw them join has failed.
func (h *Hub) Expect(sids []string) {
	for _, sid := range sids {
		h.packets.Expect(sid, h.node.Now())
	}
}

// LastSequence returns the sequence number after which a resumed client must resend its reliable packets.
func (c *Client) LastSequence() uint32 {
	if c.session.Tracked() && c.p.Quirks().Has(quirks.ShortResend) {
		return max(c.session.Sequence(), 1) // gives up the first packet to get the others
	}
	return c.session.Sequence()
}

// Replay sends a client that has moved here the reliable packets that it missed, according to its sync_state.
// It aborts the streams that this node cannot complete.
func (c *Client) Replay(states []*livekit.DataChannelReceiveState) {
	if c.flow != arriving {
		return
	}
	c.receipts = delivery.Receipts{Last: make(map[string]uint32, len(states)), At: c.hub.node.Now()}
	for _, s := range states {
		c.receipts.Last[s.PublisherSid] = s.LastSeq
	}
	c.flow = flowing
	for _, e := range c.hub.backlog.Interrupted(c.session, c.receipts) {
		if c.mayReceive(c.p.Info(), e.Data, e.At(), c.hub.node) {
			c.reader.Abort(e)
		}
	}
	for e := range c.hub.backlog.History() {
		if c.session.Needs(e, c.receipts) {
			c.send(e, false)
		}
	}
}

// ResendDue reports whether a client that has just resumed is about to resend its reliable packets. A migration must wait
// for them: the SDK resends them only once, and SignallingLost leaves packets that follow a gap to the next node.
func (c *Client) ResendDue() bool {
	return c.p.Quirks().Has(quirks.ShortResend) && c.reorder.ResendDue(c.hub.node.Now())
}

// Pause stops the reliable packets to a client that is about to move, until it resumes here after all.
func (c *Client) Pause() {
	if c.flow != flowing {
		return
	}
	c.checkpoint = checkpoint{}
	c.checkAcknowledged(c.hub.packets.Position())
	c.flow, c.reader.Paused = leaving, true
	c.hub.report()
}

// checkAcknowledged advances the session's cursor as the client's SCTP stack acknowledges packets. position is the log's
// current position.
func (c *Client) checkAcknowledged(position delivery.Cursor) {
	serial := c.hub.packets.Serial()
	if c.checkpoint.position == nil && c.checkpoint.serial == serial {
		return
	}
	written, acknowledged := c.down.ReliableProgress()
	confirm := func() {
		if c.checkpoint.position != nil && acknowledged >= c.checkpoint.written {
			c.session.Acknowledge(c.checkpoint.position)
			c.checkpoint.position = nil
		}
	}
	confirm()
	if c.flow == flowing && c.checkpoint.position == nil {
		c.checkpoint = checkpoint{serial, c.reader.Position(position), written}
		if c.reader.Behind() {
			c.checkpoint.serial = 0
		}
		confirm()
	}
}

// Resumed is called after the client has been sent a ReconnectResponse.
func (c *Client) Resumed() {
	timing := delivery.ResendAfterPause
	if c.p.Quirks().Has(quirks.EarlyResend) {
		timing = delivery.ResendAfterRestart
	}
	c.reorder.Resumed(c.hub.node.Now(), timing)
	c.Greet()
	if c.flow == leaving {
		c.flow, c.reader.Paused = flowing, false
		c.reader.Drain()
	}
	if len(c.subs) > 0 {
		c.sendHandles()
	}
}

// SignallingLost is called when the client has lost its socket. Packets that have overtaken others then stay unpublished
// unless it resumes here, because it resends them all to its next node.
func (c *Client) SignallingLost() {
	if c.reorder.Resent() {
		c.Flush()
	}
	c.reorder.Interrupted()
}

// TransportClosed keeps the packets that wait for a predecessor unpublished. The client may have moved to a node that
// this one cannot reach, and resends them all there.
func (c *Client) TransportClosed() { c.reorder.Interrupted() }

// Flush publishes the packets that are waiting for a predecessor.
func (c *Client) Flush() {
	c.reorder.Stop()
	c.publishInOrder()
}

func (c *Client) publishSequenced(d *roompb.Data) {
	if c.p.Quirks().Has(quirks.DataReceipts) && !c.receipt.inSequence(d.Sequence, c.session.Sequence(), c.rejected) {
		return
	}
	now := c.hub.node.Now()
	if d.Sequence > c.session.Sequence()+1 && !c.rejected && c.p.Quirks().Has(quirks.ShortResend) {
		c.reorder.Suspect(now)
	}
	// If the link to the entry node has failed, the entry node has closed the client's WebSocket and cannot notify this one.
	if entry := c.p.Join().Entry; entry != "" && !c.hub.node.Responsive(entry) {
		c.reorder.AwaitResume(now)
	}
	c.rejected = false
	c.reorder.Push(d, now)
	c.publishInOrder()
}

// publishInOrder publishes the client's sequenced packets that are not waiting for a predecessor.
func (c *Client) publishInOrder() {
	for {
		last := c.session.Sequence()
		switch d := c.reorder.Pop(last, c.hub.node.Now()); {
		case d == nil:
			return
		case d.Sequence <= last:
			c.hub.packets.Duplicates.Add(1)
		default:
			c.publish(d)
		}
	}
}
