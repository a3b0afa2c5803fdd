package turn

import (
	"net"
	"net/netip"
)

// No host has these addresses.
var (
	dummy4 = netip.MustParseAddr("192.0.0.8")   // RFC 7600
	dummy6 = netip.MustParseAddr("100:0:0:1::") // RFC 9780
)

// assignAddress gives a connection a dummy address if pion/turn cannot use its remote address. It returns false if none
// is free. The caller holds p.mu.
//
// pion/turn identifies a client by its address, and reports it in XOR-MAPPED-ADDRESS, where a TCP client has no use for
// it. Behind a proxy, the remote address can fail both purposes:
//   - Firefox discards a response that reports a loopback, link-local or unspecified address
//     (nr_stun_transport_addr_check in nICEr).
//   - Two connections can have the same address, if they arrive through different proxies or local addresses.
func (p *port) assignAddress(c *client) bool {
	if c.addr.Addr().IsGlobalUnicast() && p.clients[c.addr] == nil {
		return true
	}
	for range 1 << 15 {
		p.lastDummyPort += 2
		at := netip.AddrPortFrom(dummy4, p.lastDummyPort|1) // relayed addresses have the even ports
		if p.clients[at] == nil {
			c.addr, c.net = at, net.TCPAddrFromAddrPort(at)
			return true
		}
	}
	return false
}

// localAddr returns the address that a port shows pion/turn, which allocates in its family unless the client requests
// one. That must be a family of the node's media, whichever one the client or its proxy connects with.
func (s *Server) localAddr() net.Addr {
	ip := dummy4
	if !s.hasFamily(false) {
		ip = dummy6
	}
	return &net.UDPAddr{IP: ip.AsSlice()}
}
