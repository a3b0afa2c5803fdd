// Package data carries data packets, stored blobs and data tracks between the participants of a room.
//
// Data packets go through the room's loop, since their rate is low. Reliable packets are delivered exactly once and in
// order, even across link and node failures (see package delivery), and are replayed to clients that change nodes.
// Data track packets bypass the loop, which only computes their destinations. Unless documented otherwise, all
// functions must be called from the room's loop.
package data

import (
	"crypto/rand"
	"errors"
	"log/slog"
	"maps"
	mathrand "math/rand/v2"
	"slices"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"maille/node/limits/rejection"
	"maille/node/room/delivery"
	"maille/node/room/disclosure"
	"maille/node/room/events"
	"maille/node/room/exchange"
	"maille/node/room/media"
	"maille/node/room/quirks"
	"maille/node/room/roster"
	"maille/node/rtc"
	"maille/proto/livekit"
	roompb "maille/proto/room"
	"maille/relay/leaky"
)

// Node is what a Hub uses of its node.
type Node interface {
	exchange.Node
	disclosure.Clock
	// DataBudget limits the reliable data that all rooms keep for slow readers.
	DataBudget() *delivery.Budget
}

// Hub routes the data packets, blobs and data tracks of one room on this node.
type Hub struct {
	Limits Limits
	// OnChat must be set before a client joins. It gets no Room.
	OnChat func(events.Chat)

	node     Node
	post     func(func()) bool // runs a function on the room's loop
	log      *slog.Logger
	roster   *roster.Roster
	exchange *exchange.Exchange
	crowd    Crowd
	crowded  crowdState

	clients   map[string]*Client   // by identity
	listeners map[string]*listener // local participants without a client, by identity
	packets   *delivery.Log
	backlog   *delivery.Backlog

	answers map[string]func(*livekit.RpcResponse) // response handlers for server RPCs, by request ID

	requests    map[uint64]blobRequest // outstanding blob requests to other nodes
	lastRequest uint64

	tracksSeen         bool                                  // routing is skipped until the first data track is published
	remote             atomic.Pointer[map[string]*dataTrack] // other nodes' tracks with local subscribers, by sid
	requestedByPeers   map[string]map[string]bool            // local data tracks that other nodes requested, by node
	requestedFromPeers map[string][]string                   // data tracks requested from other nodes, by node

	// forwarded holds the data tracks of forwarded participants, by identity and by the track in the source room.
	forwarded map[string]map[*dataTrack]*dataTrack
}

// Client holds the data channel state of one local participant.
type Client struct {
	hub      *Hub
	p        media.Participant
	up, down *rtc.Peer

	recipient
	reader     *delivery.Reader
	checkpoint checkpoint
	receipt    receipt
	reorder    delivery.Reorder
	rejected   bool // the last reliable packet was rejected, which explains a gap

	keyMessages leaky.Bucket
	chatNotes   leaky.Bucket
	earlyKeys   earlyKeys

	blobs      blobs
	published  map[uint16]*dataTrack                 // by the client's handle
	byHandle   atomic.Pointer[map[uint16]*dataTrack] // copy of published for the goroutine that reads packets
	subs       map[string]*subscription              // by sid
	choices    map[string]choice                     // by sid
	lastHandle uint16
}

// NewHub returns a Hub for an empty room.
func NewHub(
	node Node, members *roster.Roster, x *exchange.Exchange, crowd Crowd, post func(func()) bool, log *slog.Logger,
) *Hub {
	h := &Hub{
		node: node, log: log, roster: members, exchange: x, crowd: crowd, post: post,
		backlog: delivery.NewBacklog(node.DataBudget(), func() { node.Refuse(rejection.Reader) }),
		packets: delivery.NewLog(mathrand.Uint64() | 1),
		clients: make(map[string]*Client), listeners: make(map[string]*listener), requests: make(map[uint64]blobRequest), answers: make(map[string]func(*livekit.RpcResponse)),
		requestedByPeers: make(map[string]map[string]bool), requestedFromPeers: make(map[string][]string),
	}
	h.crowded = crowdState{opened: node.Now(), reactions: make(map[string]int)}
	h.remote.Store(new(map[string]*dataTrack))
	h.forwarded = make(map[string]map[*dataTrack]*dataTrack)
	return h
}

// Close returns the room's share of the node's budget. It must be the last call.
func (h *Hub) Close() { h.backlog.Close() }

func (h *Hub) NewClient(p media.Participant, up, down *rtc.Peer) *Client {
	c := &Client{
		hub: h, p: p, up: up, down: down, published: make(map[uint16]*dataTrack),
		subs: make(map[string]*subscription), choices: make(map[string]choice),
	}
	c.reader = h.backlog.NewReader(c.write)
	down.OnWritable(func() { h.post(c.reader.Drain) })
	c.expose()
	return c
}

func (c *Client) Close() {
	c.reader.Close()
	c.Withdraw()
	if id := c.p.Info().Identity; c.hub.clients[id] == c {
		delete(c.hub.clients, id)
	}
	maps.DeleteFunc(c.hub.requests, func(_ uint64, r blobRequest) bool { return r.from == c })
}

// Drops returns the number of data messages that this node has dropped, by reason. It is safe to call from any
// goroutine.
func (h *Hub) Drops() map[string]uint64 {
	d := &h.exchange.Drops
	return map[string]uint64{
		"resent": h.packets.Duplicates.Load(), "unreachable": d.Unreachable.Load(),
		"unknown_sender": d.UnknownSender.Load(), "expired": d.Expired.Load() + h.packets.Skipped.Load(),
		"stream_aborted": h.backlog.Aborted.Load(), "slow_reader": h.backlog.Overflowed.Load(),
	}
}

// fullFanout is the number of recipients up to which a message is charged its normal cost against the rate limit.
// Messages with more recipients cost proportionally more.
const fullFanout = 32

func (c *Client) charge(ch rtc.Channel, receivers, bytes int) {
	if times := receivers/fullFanout - 1; times > 0 {
		c.up.Charge(ch, times, bytes)
	}
}

var errNoRecipients = errors.New("data: none of the recipients are in the room")

func (c *Client) Publish(reliable bool, raw []byte) {
	keys, note := isKeyMessage(c.p.Info(), raw), isChatNote(c.p.Info(), raw)
	switch d, err := c.accept(reliable, raw, keys || note); {
	case err != nil:
		c.rejected = c.rejected || reliable && !keys && !note
		c.hub.node.Refuse(rejection.Data)
		c.hub.log.Debug("data packet rejected", "identity", c.p.Info().Identity, "err", err)
	case keys:
		c.publishKeyMessage(d)
	case note:
		c.publishChatNote(d)
	case c.exceedsRoomLimit(d):
		c.rejected = c.rejected || reliable && !c.p.Quirks().Has(quirks.DataReceipts)
		c.hub.node.Refuse(rejection.Backlog)
	case d.Sequence == 0:
		c.publish(d)
	default:
		c.publishSequenced(d)
	}
}

func (c *Client) publish(d *roompb.Data) {
	c.charge(channelOf(d), c.hub.route(d), len(d.Packet))
	c.hub.dispatchRPCReply(d)
}

// PublishRaw broadcasts a message from a data channel with a custom label, as the payload of a reliable user packet.
func (c *Client) PublishRaw(payload []byte) {
	if raw, err := proto.Marshal(&livekit.DataPacket{Value: &livekit.DataPacket_User{User: &livekit.UserPacket{Payload: payload}}}); err == nil {
		c.Publish(true, raw)
	}
}

func channelOf(d *roompb.Data) rtc.Channel {
	if d.Reliable {
		return rtc.Reliable
	}
	return rtc.Lossy
}

// accept checks a packet against the sender's permissions, unless it is exempt from them.
func (c *Client) accept(reliable bool, raw []byte, exempt bool) (*roompb.Data, error) {
	info := c.p.Info()
	// An audience can applaud although the chat is closed.
	if !info.Permission.CanPublishData && !exempt && (!livekit.InAudience(info) || reactionOf(raw) == "") {
		return nil, errForbidden
	}
	s, err := stamp(raw, sender{
		Identity: info.Identity, Sid: info.Sid, Hidden: info.Permission.Hidden,
		Agent: info.Kind == livekit.ParticipantInfo_AGENT || info.Permission.Agent, //nolint:staticcheck // deprecated, but LiveKit's server reads it
	}, reliable)
	if err != nil {
		return nil, err
	}
	private := len(s.Identities)+len(s.Sids) > 0
	if private && !exempt && !s.Reply && info.Attributes[livekit.PrivateChatOffAttribute] != "" {
		return nil, errForbidden
	}
	s.Packet = addRecipients(s.Packet, c.hub.identities(nil, s.Sids))
	d := &roompb.Data{
		Packet: s.Packet, Reliable: reliable, Sender: info.Identity, SenderSid: info.Sid,
		Sequence: s.Sequence, Destinations: c.hub.identities(s.Identities, s.Sids), Metrics: s.Metrics,
		Labeled: reliable && info.Permission.Hidden, Aside: c.hub.isAside(info, s.Packet),
		OnStage: onStage(info),
	}
	if private && len(d.Destinations) == 0 {
		return nil, errNoRecipients
	}
	return d, nil
}

// identities resolves sids, which older clients use to address recipients, and merges them into the list of identities.
func (h *Hub) identities(identities, sids []string) []string {
	for _, sid := range sids {
		if m := h.roster.BySid(sid); m != nil {
			identities = append(identities, m.Info.Identity)
		}
	}
	slices.Sort(identities)
	return slices.Compact(identities)
}

// Send sends a packet from the server to the given recipients, or to all participants if there are none.
func (h *Hub) Send(u *livekit.UserPacket, reliable bool, identities, sids []string) error {
	packet := &livekit.DataPacket{DestinationIdentities: identities, Value: &livekit.DataPacket_User{User: u}}
	if !reliable {
		packet.Kind = livekit.DataPacket_LOSSY
	}
	b, err := proto.Marshal(packet)
	if err != nil {
		return err
	}
	if len(b) > maxPacketBytes {
		return errSize
	}
	d := &roompb.Data{Packet: b, Reliable: reliable, Destinations: h.identities(slices.Clone(identities), sids)}
	if len(d.Destinations) > 0 || len(identities)+len(sids) == 0 {
		h.route(d)
	}
	return nil
}

// SendFrom broadcasts a packet on behalf of a participant that has no client.
func (h *Hub) SendFrom(from *livekit.ParticipantInfo, sid string, p *livekit.DataPacket) {
	p.ParticipantIdentity, p.ParticipantSid = from.Identity, sid
	if b, err := proto.Marshal(p); err == nil {
		h.route(&roompb.Data{
			Packet: b, Reliable: true, Sender: from.Identity, SenderSid: sid,
			Aside: h.isAside(from, b), OnStage: onStage(from),
		})
	}
}

// onStage reports whether the sender is in no audience, or has the floor.
func onStage(sender *livekit.ParticipantInfo) bool {
	return !livekit.InAudience(sender) || sender.GetPermission().GetCanPublish()
}

// route delivers a packet locally and sends it to other nodes. It returns the approximate number of recipients.
func (h *Hub) route(d *roompb.Data) (receivers int) {
	if d.Reliable {
		h.routeReliable(d)
	} else {
		h.routeLossy(d)
	}
	if len(d.Destinations) > 0 {
		return len(d.Destinations)
	}
	receivers = len(h.clients)
	for node := range h.exchange.Nodes() {
		receivers += h.roster.Count(node)
	}
	return receivers
}

// routeLossy sends a packet only to the nodes of its recipients.
func (h *Hub) routeLossy(d *roompb.Data) {
	h.Deliver(d)
	if len(d.Destinations) == 0 {
		for node := range h.exchange.Nodes() {
			h.exchange.SendLossy(node, d)
		}
	}
	nodes := make(map[string]bool)
	for _, id := range d.Destinations {
		if m := h.roster.Get(id); m != nil && m.Node != h.node.Self() && !nodes[m.Node] {
			nodes[m.Node] = true
			h.exchange.SendLossy(m.Node, d)
		}
	}
}

// Deliver sends a packet to its local recipients, excluding the sender. A reliable packet waits for its predecessors.
func (h *Hub) Deliver(d *roompb.Data) {
	if d.Reliable {
		h.deliverEntries(h.packets.Add(d, h.node.Now()))
	} else {
		h.fanOut(delivery.Local(d), func(*recipient) bool { return true })
	}
}

func (h *Hub) fanOut(e *delivery.Entry, needs func(*recipient) bool) {
	d := e.Data
	counted := h.countReaction(d)
	if !counted {
		h.crowd.Introduce(d.Sender, len(d.Destinations) == 0 && !d.Aside && !d.OnStage && !d.Subtitle)
	}
	if len(d.Destinations) == 0 {
		mayWait := h.mayWait(d)
		for _, c := range h.clients {
			if needs(&c.recipient) && !(counted && c.getsTotals()) {
				c.send(e, mayWait && c.getsTotals())
			}
		}
	}
	for _, id := range d.Destinations {
		if c := h.clients[id]; c != nil && needs(&c.recipient) {
			c.send(e, false)
		}
	}
	for id, l := range h.listeners {
		if m := h.roster.Get(id); m != nil && needs(&l.recipient) && l.mayReceive(m.Info, d, e.At(), h.node) {
			l.receive(d)
		}
	}
}

type listener struct {
	recipient
	receive func(*roompb.Data)
}

// Listen registers a function to receive the packets for a participant that has no client. A nil function removes the
// registration.
func (h *Hub) Listen(identity string, receive func(*roompb.Data)) {
	delete(h.listeners, identity)
	if m := h.roster.Get(identity); m != nil && receive != nil {
		h.listeners[identity] = &listener{recipient{session: h.packets.Session(m.Info.Sid, h.node.Now())}, receive}
	}
}

// receive sends the client a packet that this node has just made.
func (c *Client) receive(packet []byte) {
	// The sid keeps the packet from waiting behind those of the server API.
	c.send(delivery.Local(&roompb.Data{Packet: packet, Reliable: true, SenderSid: serverIdentity}), false)
}

// send sends a packet to the client. A reliable one waits in the backlog while the client's channel is congested.
func (c *Client) send(e *delivery.Entry, batched bool) {
	switch {
	case !c.mayReceive(c.p.Info(), e.Data, e.At(), c.hub.node):
	case c.signalKeyMessage(e.Data):
	case !e.Reliable:
		c.write(e, false)
	default:
		if c.session.Interrupts(e, c.receipts) {
			c.reader.Abort(e)
		}
		c.reader.Push(e, batched)
	}
}

// write hands a packet to the peer connection. It returns false if the packet must be offered again.
func (c *Client) write(e *delivery.Entry, batched bool) bool {
	var err error
	if batched {
		err = c.down.SendBatched(e.Packet)
	} else {
		err = c.down.SendData(channelOf(e.Data), e.Packet)
	}
	congested := errors.Is(err, rtc.ErrCongested)
	if err != nil && !congested {
		c.hub.exchange.Drops.Unreachable.Add(1)
	}
	return !congested
}

// serverIdentity is the sender identity of the server's own RPC requests. Clients address their responses to it.
const serverIdentity = "maille/server"

// Request sends an RPC request to a client. Unless the request is canceled, answer is called twice on the room's loop:
// with nil when the client acknowledges the request, and then with the response.
func (h *Hub) Request(to string, q *livekit.RpcRequest, answer func(*livekit.RpcResponse)) (cancel func(), err error) {
	q.Id = rand.Text()
	b, err := proto.Marshal(&livekit.DataPacket{
		ParticipantIdentity: serverIdentity, DestinationIdentities: []string{to}, Value: &livekit.DataPacket_RpcRequest{RpcRequest: q},
	})
	if err != nil {
		return nil, err
	}
	h.answers[q.Id] = answer
	if c := h.clients[to]; c != nil { // not retained, because the response must reach this node
		c.receive(b)
	}
	return func() { delete(h.answers, q.Id) }, nil
}

// dispatchRPCReply passes an RPC acknowledgement or response addressed to the server to the handler that is waiting for
// it.
func (h *Hub) dispatchRPCReply(d *roompb.Data) {
	if !slices.Contains(d.Destinations, serverIdentity) {
		return
	}
	p := new(livekit.DataPacket)
	if proto.Unmarshal(d.Packet, p) != nil {
		return
	}
	if a := p.GetRpcAck(); a != nil && h.answers[a.RequestId] != nil {
		h.answers[a.RequestId](nil)
	}
	if r := p.GetRpcResponse(); r != nil && h.answers[r.RequestId] != nil {
		h.answers[r.RequestId](r)
		delete(h.answers, r.RequestId)
	}
}
