// Package data carries data packets, stored blobs and data tracks between the participants of a room.
//
// Data packets go through the room's loop, since their rate is low. Reliable packets are delivered exactly once and in
// order, even across link failures (see package delivery), and are replayed to clients that missed them while resuming.
// Data track packets bypass the loop, which only computes their destinations. Unless documented otherwise, all
// functions must be called from the room's loop.
package data

import (
	"crypto/rand"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/guard"
	"maille/node/room/delivery"
	"maille/node/room/exchange"
	"maille/node/room/media"
	"maille/node/room/roster"
	"maille/node/rtc"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// Hub routes the data packets, blobs and data tracks of one room on this node.
type Hub struct {
	Limits Limits

	node     exchange.Node
	log      *slog.Logger
	roster   *roster.Roster
	exchange *exchange.Exchange
	// introduce announces a participant to the local clients before its first data packet is delivered.
	introduce func(identity string)

	clients   map[string]*Client            // by identity
	listeners map[string]func(*roompb.Data) // local participants without a client, by identity
	recent    *delivery.Recent
	resent    atomic.Uint64 // count of duplicate packets

	answers map[string]func(*livekit.RpcResponse) // response handlers for server RPCs, by request ID

	requests    map[uint64]blobRequest // outstanding blob requests to other nodes
	lastRequest uint64

	tracksSeen         bool                                  // routing is skipped until the first data track is published
	remote             atomic.Pointer[map[string]*dataTrack] // other nodes' tracks with local subscribers, by sid
	requestedByPeers   map[string]map[string]bool            // local data tracks that other nodes requested, by node
	requestedFromPeers map[string][]string                   // data tracks requested from other nodes, by node
}

// Client holds the data channel state of one local participant.
type Client struct {
	hub      *Hub
	p        media.Participant
	up, down *rtc.Peer

	lastSequence uint32 // sequence number of the client's last reliable packet
	blobs        blobs
	published    map[uint16]*dataTrack                 // by the client's handle
	byHandle     atomic.Pointer[map[uint16]*dataTrack] // copy of published for the goroutine that reads packets
	subs         map[string]*subscription              // by sid
	choices      map[string]choice                     // by sid
	lastHandle   uint16
}

// NewHub returns a Hub for an empty room. keep is how long packets are retained for resuming clients.
func NewHub(node exchange.Node, members *roster.Roster, x *exchange.Exchange, keep time.Duration, introduce func(identity string), log *slog.Logger) *Hub {
	h := &Hub{
		node: node, log: log, roster: members, exchange: x, introduce: introduce, recent: delivery.NewRecent(keep),
		clients: make(map[string]*Client), listeners: make(map[string]func(*roompb.Data)), requests: make(map[uint64]blobRequest), answers: make(map[string]func(*livekit.RpcResponse)),
		requestedByPeers: make(map[string]map[string]bool), requestedFromPeers: make(map[string][]string),
	}
	h.remote.Store(new(map[string]*dataTrack))
	return h
}

func (h *Hub) NewClient(p media.Participant, up, down *rtc.Peer) *Client {
	c := &Client{
		hub: h, p: p, up: up, down: down, published: make(map[uint16]*dataTrack),
		subs: make(map[string]*subscription), choices: make(map[string]choice),
	}
	c.expose()
	return c
}

func (c *Client) Open() { c.hub.clients[c.p.Info().Identity] = c }

func (c *Client) Close() {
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
		"resent": h.resent.Load(), "unreachable": d.Unreachable.Load(),
		"unknown_sender": d.UnknownSender.Load(), "expired": d.Expired.Load(),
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

// Reasons for dropping a well-formed packet.
var (
	errNoRecipients = errors.New("data: none of the recipients are in the room")
	errResent       = errors.New("data: duplicate packet")
)

func (c *Client) Publish(reliable bool, raw []byte) {
	d, err := c.accept(reliable, raw)
	switch err {
	case nil:
		c.charge(channelOf(d), c.hub.route(d), len(raw))
		c.hub.dispatchRPCReply(d)
	case errResent:
		c.hub.resent.Add(1)
	default:
		c.hub.node.Refuse(guard.Data)
		c.hub.log.Debug("data packet rejected", "identity", c.p.Info().Identity, "err", err)
	}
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

func (c *Client) accept(reliable bool, raw []byte) (*roompb.Data, error) {
	info := c.p.Info()
	if !info.Permission.CanPublishData {
		return nil, errForbidden
	}
	s, err := stamp(raw, sender{
		Identity: info.Identity, Sid: info.Sid, Hidden: info.Permission.Hidden,
		Agent: info.Kind == livekit.ParticipantInfo_AGENT || info.Permission.Agent, //nolint:staticcheck // deprecated, but LiveKit's server reads it
	}, reliable)
	if err != nil {
		return nil, err
	}
	if s.Sequence != 0 {
		if s.Sequence <= c.lastSequence {
			return nil, errResent // clients retransmit packets that may have been lost
		}
		c.lastSequence = s.Sequence
	}
	d := &roompb.Data{
		Packet: s.Packet, Reliable: reliable, Sender: info.Identity, SenderSid: info.Sid,
		Sequence: s.Sequence, Destinations: c.hub.identities(s.Identities, s.Sids), Metrics: s.Metrics,
	}
	if len(s.Identities)+len(s.Sids) > 0 && len(d.Destinations) == 0 {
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
func (h *Hub) SendFrom(identity, sid string, p *livekit.DataPacket) {
	p.ParticipantIdentity, p.ParticipantSid = identity, sid
	if b, err := proto.Marshal(p); err == nil {
		h.route(&roompb.Data{Packet: b, Reliable: true, Sender: identity, SenderSid: sid})
	}
}

// route delivers a packet locally and sends it to the nodes of its recipients. It returns the approximate number of
// recipients.
func (h *Hub) route(d *roompb.Data) (receivers int) {
	h.Deliver(d)
	if len(d.Destinations) == 0 {
		receivers = len(h.clients)
		for node := range h.exchange.Nodes() {
			receivers += h.roster.Count(node)
			h.exchange.Send(node, d)
		}
		return receivers
	}
	nodes := make(map[string]bool)
	for _, id := range d.Destinations {
		if m := h.roster.Get(id); m != nil && m.Node != h.node.Self() && !nodes[m.Node] {
			nodes[m.Node] = true
			h.exchange.Send(m.Node, d)
		}
	}
	return len(d.Destinations)
}

// Deliver sends a packet to its local recipients, excluding the sender.
func (h *Hub) Deliver(d *roompb.Data) {
	if d.Reliable && !h.recent.Add(d, h.node.Now()) {
		h.resent.Add(1)
		return
	}
	h.introduce(d.Sender)
	if len(d.Destinations) == 0 {
		for _, c := range h.clients {
			c.receive(d)
		}
		for id, receive := range h.listeners {
			if id != d.Sender {
				receive(d)
			}
		}
	}
	for _, id := range d.Destinations {
		if c := h.clients[id]; c != nil {
			c.receive(d)
		}
		if receive := h.listeners[id]; receive != nil && id != d.Sender {
			receive(d)
		}
	}
}

// Listen registers a function to receive the packets for a participant that has no client. A nil function removes the
// registration.
func (h *Hub) Listen(identity string, receive func(*roompb.Data)) {
	if receive == nil {
		delete(h.listeners, identity)
		return
	}
	h.listeners[identity] = receive
}

// receive sends a packet to the client. The peer connection queues reliable packets until the data channel opens, and
// counts the packets dropped for a slow client.
func (c *Client) receive(d *roompb.Data) {
	if info := c.p.Info(); info.Identity == d.Sender || d.Metrics && !info.Permission.CanSubscribeMetrics {
		return
	}
	if err := c.down.SendData(channelOf(d), d.Packet); err != nil {
		c.hub.exchange.Drops.Unreachable.Add(1)
	}
}

// LastSequence returns the sequence number of the client's last reliable packet, from which a resumed client continues.
// For a client that migrated from another node, this is the last packet relayed by that node.
func (c *Client) LastSequence() uint32 {
	if c.lastSequence == 0 {
		c.lastSequence = c.hub.recent.Last(c.p.Info().Sid)
	}
	return c.lastSequence
}

// Replay sends a resumed client the reliable packets that it missed according to its sync_state.
func (c *Client) Replay(states []*livekit.DataChannelReceiveState) {
	received := make(map[string]uint32, len(states))
	for _, s := range states {
		received[s.PublisherSid] = s.LastSeq
	}
	info := c.p.Info()
	c.hub.recent.Expire(c.hub.node.Now())
	for _, d := range c.hub.recent.After(time.UnixMilli(info.JoinedAtMs), received) {
		if len(d.Destinations) == 0 || slices.Contains(d.Destinations, info.Identity) {
			c.receive(d)
		}
	}
}

// maxDepartedSenders is how many departed senders are remembered in case they resume on another node.
const maxDepartedSenders = 256

func (h *Hub) Tick() {
	now := h.node.Now()
	h.recent.Expire(now)
	if h.recent.Senders() > len(h.roster.Members())+maxDepartedSenders {
		h.recent.Forget(func(sid string) bool { return h.roster.BySid(sid) == nil })
	}
	h.expireRequests(now)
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
	h.Deliver(&roompb.Data{Packet: b, Reliable: true, Destinations: []string{to}})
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
