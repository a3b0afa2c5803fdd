package exchange

import (
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/delivery"
	roompb "maille/proto/room"
)

// resendTimeout is how long to wait for an acknowledgement of parcels sent through an intermediate node, which may
// itself have no link to the receiver.
const resendTimeout = 2 * time.Second

type reliableData struct {
	out          *delivery.Outbox // nil before the first packet
	in           delivery.Inbox
	via          string               // next hop: the peer itself, an intermediate node, or "" if none
	lastProgress time.Time            // when via was chosen or the last acknowledgement arrived
	avoid        map[string]time.Time // intermediate nodes that failed to deliver, and when each may be used again
}

// NextHop returns the next hop for data addressed to node: the node itself, an intermediate node while the direct link
// is down, or "" if there is no route.
func (e *Exchange) NextHop(node string) string {
	p := e.peers[node]
	if p == nil {
		return ""
	}
	if p.synced && e.node.Linked(node) {
		return node
	}
	best := ""
	for third, q := range e.peers {
		if q != p && q.synced && e.node.Linked(third) && !p.avoid[third].After(e.node.Now()) && (best == "" || third < best) {
			best = third
		}
	}
	return best
}

// SendReliable queues a packet for a node, until there is a route and its lane has its turn.
func (e *Exchange) SendReliable(node string, d *roompb.Data, lane delivery.Lane) {
	p := e.peers[node]
	if p == nil {
		return
	}
	if p.out == nil {
		p.out = delivery.NewOutbox(uint64(e.node.Now().UnixNano()), &e.Drops.Expired)
	}
	p.out.Push(d, lane, e.node.Now())
	e.flush(p)
}

// SendLossy sends a packet to a node that is not a standby.
func (e *Exchange) SendLossy(node string, d *roompb.Data) {
	if p := e.peers[node]; p == nil || p.standby {
		return
	}
	if via := e.NextHop(node); via != "" {
		e.Offer(node, via, d)
	} else {
		e.Drops.Unreachable.Add(1)
	}
}

// Backlogged reports whether reliable packets are waiting to be sent to a node.
func (e *Exchange) Backlogged(node string) bool {
	p := e.peers[node]
	return p != nil && p.out != nil && p.out.Unsent() > 0
}

// Mark is a position in one lane of the reliable packets, for each peer.
type Mark struct {
	lane   delivery.Lane
	pushed map[*delivery.Outbox]uint64
}

// Mark returns the position after the packets sent in a lane so far.
func (e *Exchange) Mark(lane delivery.Lane) Mark {
	m := Mark{lane, make(map[*delivery.Outbox]uint64)}
	for _, p := range e.peers {
		if p.out != nil {
			m.pushed[p.out], _ = p.out.Progress(lane)
		}
	}
	return m
}

// Replicated reports whether another node has the packets before a mark, or no other node can take them or needs them.
func (e *Exchange) Replicated(m Mark) bool {
	awaited := false
	for node, p := range e.peers {
		if number := m.pushed[p.out]; number > 0 {
			if _, acked := p.out.Progress(m.lane); acked >= number {
				return true
			}
			awaited = awaited || e.node.Linked(node) || e.roster.Count(node) > 0
		}
	}
	return !awaited
}

func (e *Exchange) flush(p *peer) {
	if p.out == nil {
		return
	}
	if via := e.NextHop(p.node); via != p.via {
		p.via, p.lastProgress = via, e.node.Now()
		p.out.Rewind()
	}
	for p.via != "" {
		parcel := p.out.Next(e.node.Now())
		if parcel == nil {
			return
		}
		if !e.sendVia(p.node, p.via, parcel) {
			p.via = ""
		}
	}
}

func (e *Exchange) Request(node string, body proto.Message) { e.sendVia(node, e.NextHop(node), body) }

func (e *Exchange) sendVia(to, via string, body proto.Message) bool {
	q := e.peers[via]
	if q == nil {
		return false
	}
	b, err := e.encodeVia(to, via, body)
	e.send(q, b, err)
	return q.synced
}

// Offer sends a best-effort message to a node, using via as the next hop. It is safe to call from any goroutine.
func (e *Exchange) Offer(to, via string, body proto.Message) {
	b, err := e.encodeVia(to, via, body)
	if err == nil {
		err = e.node.Offer(via, LossyChannel(e.name), b)
	}
	if err != nil {
		e.Drops.Unreachable.Add(1)
	}
}

// encodeVia encodes a message. If the next hop is an intermediate node, the message is wrapped for forwarding.
func (e *Exchange) encodeVia(to, via string, body proto.Message) ([]byte, error) {
	b, err := e.encode(body)
	if err != nil || via == to {
		return b, err
	}
	return e.encode(&roompb.Forward{From: e.node.Self(), To: to, Message: b})
}

// receive handles the message types that may also arrive through an intermediate node.
func (e *Exchange) receive(p *peer, m *roompb.RoomMessage) {
	switch b := m.Body.(type) {
	case *roompb.RoomMessage_Parcel:
		if b.Parcel.Data == nil {
			return
		}
		if p.in.Take(b.Parcel, len(b.Parcel.Data.Packet)) {
			b.Parcel.Data.AgeMs += b.Parcel.QueuedMs
			e.room.Deliver(b.Parcel.Data)
		}
		if p.in.Due() {
			e.acknowledge(p)
		}
	case *roompb.RoomMessage_ParcelAck:
		if p.out != nil {
			p.out.Ack(b.ParcelAck, e.node.Now())
			p.lastProgress = e.node.Now()
			e.flush(p)
		}
	case *roompb.RoomMessage_Data:
		// A lossy packet can arrive before its sender is in the roster. Drop it, because clients would not recognize
		// the sender.
		if b.Data.Reliable || b.Data.Sender != "" && e.roster.Get(b.Data.Sender) == nil {
			e.Drops.UnknownSender.Add(1)
			return
		}
		e.room.Deliver(b.Data)
	default:
		e.room.Message(p.node, m)
	}
}

func (e *Exchange) acknowledge(p *peer) {
	if ack := p.in.Ack(); ack != nil {
		e.Request(p.node, ack)
	}
}

func (e *Exchange) ReceiveLossy(node string, m *roompb.RoomMessage) {
	p := e.peers[node]
	switch {
	case !e.Concerns(m) || p == nil:
	case m.GetForward() != nil:
		e.forward(m.GetForward(), true)
	case m.GetData() != nil:
		e.receive(p, m)
	}
}

// forward handles a wrapped message from a node that has no direct link to the receiver. This node is either the
// receiver or the intermediate hop.
func (e *Exchange) forward(f *roompb.Forward, lossy bool) {
	if f.To != e.node.Self() {
		q := e.peers[f.To]
		switch {
		case q == nil || !q.synced || !e.node.Linked(f.To):
			e.Drops.Unreachable.Add(1)
		case lossy:
			e.Offer(f.To, f.To, f)
		default:
			e.Tell(f.To, f)
		}
		return
	}
	m := new(roompb.RoomMessage)
	p := e.peers[f.From]
	if p == nil || proto.Unmarshal(f.Message, m) != nil || !e.Concerns(m) {
		e.Drops.Unreachable.Add(1)
		return
	}
	switch m.Body.(type) {
	case *roompb.RoomMessage_Parcel, *roompb.RoomMessage_ParcelAck, *roompb.RoomMessage_BlobRequest,
		*roompb.RoomMessage_BlobAnswer, *roompb.RoomMessage_Data, *roompb.RoomMessage_TrackData:
		e.receive(p, m)
	default: // roster reports are accepted only over a direct link
	}
}

// Tick runs the periodic acknowledgements, retransmissions and resynchronizations, and greets nodes that gossip has
// discovered since the last tick.
func (e *Exchange) Tick() {
	now := e.node.Now()
	e.greetUnknown()
	for node, p := range e.peers {
		if !p.placed && !p.synced && !e.node.Linked(node) && !e.roster.Knows(node) {
			e.remove(node) // the node left and is not expected to return
			continue
		}
		e.resync(p)
		e.probeSilent(p, now)
		e.acknowledge(p)
		if p.out == nil {
			continue
		}
		p.out.Expire(now)
		if p.via != node && p.via != "" && p.out.Sent() > 0 && now.Sub(p.lastProgress) > resendTimeout {
			if p.avoid == nil {
				p.avoid = make(map[string]time.Time)
			}
			p.avoid[p.via] = now.Add(2 * resendTimeout)
			p.via = ""
		}
		e.flush(p)
	}
}
