package data

import (
	"maille/node/room/exchange"
	"maille/node/room/quirks"
	"maille/proto/livekit"
)

type receipt struct {
	sent, next        uint32        // sequence numbers
	mark              exchange.Mark // follows the packet next
	arrived, accepted uint32        // the last packet that came from the client, and the last that passed inSequence
}

// inSequence reports whether a packet may be published without making a receipt cover a lost one. A browser loses what it
// writes just before its SCTP association restarts. The client then starts again from its oldest packet without a
// receipt, so nothing is missing before a packet whose number does not increase.
func (r *receipt) inSequence(sequence, published uint32, afterRejection bool) bool {
	ok := sequence <= max(published, r.accepted)+1 || sequence <= r.arrived || afterRejection
	if r.arrived = sequence; ok {
		r.accepted = sequence
	}
	return ok
}

// Greet tells a page on a new signalling connection which of its packets need no repeating.
func (c *Client) Greet() {
	if c.p.Quirks().Has(quirks.DataReceipts) {
		c.sendReceipt()
	}
}

func (c *Client) sendReceipt() {
	c.p.Tell(&livekit.DataReceipt{Sequence: c.receipt.sent})
}

func (c *Client) advanceReceipt() {
	if !c.p.Quirks().Has(quirks.DataReceipts) {
		return
	}
	r, x := &c.receipt, c.hub.exchange
	if last := c.session.Sequence(); r.sent == r.next && last > r.sent {
		r.next, r.mark = last, x.Mark(c.session.Lane())
	}
	if r.sent != r.next && x.Replicated(r.mark) {
		r.sent, r.mark = r.next, exchange.Mark{}
		c.sendReceipt()
	}
}
