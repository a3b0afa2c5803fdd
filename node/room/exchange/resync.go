package exchange

import (
	"time"

	roompb "maille/proto/room"
)

const (
	// maxPendingOrders limits the orders kept for one peer while its channel is full. Orders come from server API
	// calls, so this is enough to remove every participant of a large room.
	maxPendingOrders = 1024
	// silenceTimeout is how long a linked peer may be silent before this node asks whether it still serves the room.
	// The timeout covers three digest intervals.
	silenceTimeout = 15 * time.Second
)

// resyncState tracks the messages that were lost although the link to a peer stayed up. It is reset when the link goes
// up or down.
type resyncState struct {
	missed       bool            // a message to the peer was not sent
	orders       []*roompb.Order // unsent orders, oldest first
	relinked     bool            // the peer has sent nothing for the room on this link
	lastReceived time.Time
	lastProbe    time.Time
}

// Order sends a command to a node, or keeps it until the channel to that node drains. It returns false if the node does
// not serve the room, or if too many orders are pending.
func (e *Exchange) Order(node string, o *roompb.Order) bool {
	p := e.peers[node]
	if p == nil || len(p.orders) >= maxPendingOrders {
		return false
	}
	p.orders = append(p.orders, o)
	e.sendOrders(p)
	if !e.node.Linked(node) {
		p.orders = nil
	}
	return true
}

func (e *Exchange) sendOrders(p *peer) {
	for len(p.orders) > 0 {
		if b, err := e.encode(p.orders[0]); !e.send(p, b, err) && err == nil {
			return
		}
		p.orders = p.orders[1:]
	}
}

// resync repeats the greeting of a new link session if the peer has missed a message. The snapshot replaces lost deltas
// and triggers the retransmission of reliable data and demand. The snapshot request makes the peer retransmit too,
// which recovers from a lost acknowledgement. If the channel is still full, the next tick retries.
func (e *Exchange) resync(p *peer) {
	if !p.missed || !e.node.Linked(p.node) {
		return
	}
	p.missed, p.synced = false, false
	e.sendOrders(p)
	if !p.missed {
		e.sendSnapshot(p)
	}
	if !p.missed {
		e.requestSnapshot(p)
	}
}

// probeSilent requests a snapshot from a peer that has stopped sending digests. A node that closes the room while its
// channel is full cannot resynchronize, so its last deltas and its Bye are lost.
func (e *Exchange) probeSilent(p *peer, now time.Time) {
	if e.isSilent(p, now) && now.Sub(p.lastProbe) > silenceTimeout && e.node.Linked(p.node) {
		p.lastProbe = now
		e.requestSnapshot(p)
	}
}

func (e *Exchange) isSilent(p *peer, now time.Time) bool {
	return e.roster.Knows(p.node) && now.Sub(p.lastReceived) > silenceTimeout
}

// handleNotServed handles a node's reply that it does not serve the room. If the node is a peer that has gone silent,
// its Bye was lost, so it is removed. On a new link, it has restarted before gossip noticed, and its participants are
// gone. Other nodes are kept, because they may be about to open the room.
func (e *Exchange) handleNotServed(node string) {
	delete(e.asked, node)
	delete(e.recalled, node)
	p := e.peers[node]
	if p == nil {
		return
	}
	p.serves = false
	switch {
	case e.isSilent(p, e.node.Now()):
		e.remove(node)
		e.forget(node)
	case p.relinked && e.roster.Knows(node):
		e.Lost(node)
	}
}
