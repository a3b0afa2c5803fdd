package quicio

import (
	"cmp"
	"net/netip"

	"maille/relay/udp"
)

// Router carries QUIC packets on other paths than the one to their address. QUIC does not notice the difference.
type Router interface {
	// NextHop returns nil if packets for an address are sent straight to it.
	NextHop(to netip.AddrPort) *Hop
	// Receive handles a datagram that is not a QUIC packet. If it contains one for this socket, Receive returns that
	// packet and the address of its origin.
	Receive(b []byte, from netip.AddrPort) (packet []byte, origin netip.AddrPort)
}

// Hop says that packets are sent from Socket to To, each preceded by Header.
type Hop struct {
	Socket *Socket
	To     netip.AddrPort
	Header []byte
}

// SetRouter must be called before the socket is used.
func (s *Socket) SetRouter(r Router) { s.router = r }

// isQUIC reports whether a datagram has the long header bit or the fixed bit (RFC 9000 section 17).
func isQUIC(b []byte) bool { return b[0]&0xc0 != 0 }

// Send sends one datagram that consists of a header and a payload. It copies both.
func (s *Socket) Send(header, payload []byte, to netip.AddrPort) {
	s.enqueue(header, udp.Message{B: payload, To: to}, nil)
}

// Forward is Send for the traffic of other nodes. That has its own queue, and is dropped rather than delaying this
// node's packets.
func (s *Socket) Forward(header, payload []byte, to netip.AddrPort) (sent bool) {
	return s.transit.offer(header, udp.Message{B: payload, To: to, From: s.localFor(to)})
}

// ReadUpTo returns the time up to which all datagrams have been read. It is before now while the node is overloaded.
func (s *Socket) ReadUpTo(now int64) int64 { return min(cmp.Or(s.batchAt.Load(), now), now) }

// Drain passes datagrams to the Router until the net.PacketConn is closed. It is for a socket that does not run QUIC.
func (s *Socket) Drain() {
	for {
		if _, _, err := s.read(nil); err != nil {
			return
		}
	}
}
