package detour

import (
	"encoding/binary"
	"net/netip"
	"sync"
	"sync/atomic"

	"maille/relay"
	"maille/relay/leaky"
	"maille/relay/link/quicio"
)

// table is what the packet path knows about the peers. It is immutable, so it is read without a lock.
type table struct {
	byID   map[nodeID]*entry
	byAddr map[netip.AddrPort]*entry
	hosts  map[netip.Addr]bool
	hops   map[netip.AddrPort]*quicio.Hop // only for the peers that are not reached directly
}

type entry struct {
	name   string
	addr   netip.AddrPort
	linked bool
	to     []byte // the header of a packet for this peer
	from   []byte // the header of a packet from this peer

	detoured *atomic.Bool // see peer
}

// publish replaces the table. The caller holds mu.
func (r *Router) publish() {
	t := &table{
		byID: make(map[nodeID]*entry), byAddr: make(map[netip.AddrPort]*entry),
		hosts: make(map[netip.Addr]bool), hops: make(map[netip.AddrPort]*quicio.Hop),
	}
	for name, p := range r.peers {
		addr, id := p.addr(), idOf(name)
		if !addr.IsValid() {
			continue
		}
		e := &entry{name, addr, p.session.IsValid(), header(typeTo, id), header(typeFrom, id), &p.detoured}
		t.byID[id], t.byAddr[addr], t.hosts[addr.Addr()] = e, e, true
		if !p.Direct() && !r.mustRestart(p) {
			t.hops[addr] = r.hop(name, p.Route)
		}
	}
	r.table.Store(t)
}

// hop returns how a packet for a peer is sent on a route, or nil if that is not possible. The caller holds mu.
func (r *Router) hop(name string, route Route) *quicio.Hop {
	switch via := r.peers[route.Via]; {
	case route.Direct():
		return &quicio.Hop{Socket: r.cfg.Socket, To: r.peers[name].addr(), Header: r.fromSelf}
	case route.OtherPort && r.spare != nil:
		return &quicio.Hop{Socket: r.spare.socket, To: r.peers[name].addr(), Header: r.fromSelf}
	case route.Via != "" && via != nil && via.addr().IsValid():
		return &quicio.Hop{Socket: r.cfg.Socket, To: via.addr(), Header: header(typeTo, idOf(name))}
	}
	return nil
}

// NextHop implements quicio.Router.
func (r *Router) NextHop(to netip.AddrPort) *quicio.Hop { return r.table.Load().hops[to] }

// Receive implements quicio.Router. It only accepts packets from the addresses of peers, and only forwards between two
// peers that have a session with this node. A packet is never larger than the one that caused it.
func (r *Router) Receive(b []byte, from netip.AddrPort) (packet []byte, origin netip.AddrPort) {
	if len(b) < headerSize+pingSize {
		return nil, origin
	}
	t := r.table.Load()
	named, sender, payload := t.byID[nodeID(binary.BigEndian.Uint32(b[1:]))], t.byAddr[from], b[headerSize:]
	switch {
	case named == nil || named == sender && b[0] == typeTo || !t.hosts[from.Addr()]:
	case b[0] == typeTo && sender != nil && sender.linked && named.linked:
		r.forward(sender, payload, named)
	case b[0] != typeFrom:
	case payload[0] == typePing:
		back := r.fromSelf
		if sender != nil && sender != named {
			back = named.to
		}
		payload[0] = typePong
		r.cfg.Socket.Send(back, payload[:pingSize], from)
	case payload[0] == typePong && len(payload) == pingSize:
		r.answered(named.name, binary.BigEndian.Uint64(payload[1:]))
	default:
		named.detoured.Store(true)
		return payload, named.addr
	}
	return nil, origin
}

const (
	// Packets of up to smallPacketSize bytes are forwarded beyond the budget, because they carry audio and feedback.
	smallPacketSize = 400
	// budgetBurst is how many seconds of the budget may be used in one burst.
	budgetBurst = .05
)

// budget limits what a node forwards to the bandwidth that its own meetings leave. The links that pass through it
// adapt as they do to any policer.
type budget struct {
	rate atomic.Int64 // bytes per second; 0 is unlimited

	mu     sync.Mutex // guards bucket; packets to forward only arrive on the link port, so it is not contended
	bucket leaky.Bucket
}

func (b *budget) take(size int) bool {
	rate := float64(b.rate.Load())
	if rate == 0 || size <= smallPacketSize {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.bucket.Take(float64(size), relay.Now(), rate, max(rate*budgetBurst, float64(size)))
}

func (r *Router) forward(from *entry, payload []byte, to *entry) {
	affordable := r.budget.take(len(payload))
	if !affordable {
		return
	}
	sent := r.cfg.Socket.Forward(from.from, payload, to.addr)
	if sent {
		r.forwarded.Add(uint64(len(payload)))
	}
}

func (r *Router) answered(name string, nonce uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.peers[name]; p != nil && p.answer(nonce, relay.Now()) {
		r.wake()
	}
}

// Forwarded returns the bytes that this node has carried between other nodes.
func (r *Router) Forwarded() uint64 { return r.forwarded.Load() }
