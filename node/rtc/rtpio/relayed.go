package rtpio

import (
	"net"
	"net/netip"
	"sync"

	"maille/relay/udp"
)

// Clients that use this node's own TURN server need no socket: the TURN server passes their datagrams in memory. The
// rest of the node still identifies them by address, so they are given IP addresses that no host can have, the dummy
// addresses from the IANA special-purpose address registries.
var (
	dummy4 = netip.MustParseAddr("192.0.0.8")   // RFC 7600
	dummy6 = netip.MustParseAddr("100:0:0:1::") // RFC 9780
)

// IsRelayed reports whether an address identifies a client of this node's TURN server.
func IsRelayed(a netip.Addr) bool { return a == dummy4 || a == dummy6 }

// RelayedPath is the in-memory path between one relayed client and one of the node's addresses.
type RelayedPath struct {
	server *Server
	from   netip.AddrPort
	client netip.Addr
	send   func(b []byte)
}

// relayedPaths indexes the open paths by address.
type relayedPaths struct {
	mu     sync.RWMutex // guards the fields below
	last   uint16
	byAddr map[netip.AddrPort]*RelayedPath
}

// OpenPath opens a path from a relayed client to an IPv4 or IPv6 address of the node. It returns nil if too many paths
// are open. Datagrams for the client are passed to send, which may be called from any goroutine and must not block or
// retain b.
func (s *Server) OpenPath(client netip.Addr, ipv6 bool, send func(b []byte)) *RelayedPath {
	r, ip := &s.relayed, dummy4
	if ipv6 {
		ip = dummy6
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byAddr == nil {
		r.byAddr = make(map[netip.AddrPort]*RelayedPath)
	}
	for range 1 << 15 {
		r.last += 2 // some TURN clients request an even port
		at := netip.AddrPortFrom(ip, r.last)
		if r.last != 0 && r.byAddr[at] == nil {
			p := &RelayedPath{server: s, from: at, client: client, send: send}
			r.byAddr[at] = p
			return p
		}
	}
	return nil
}

// Addr returns the dummy address that identifies the client within this node.
func (p *RelayedPath) Addr() netip.AddrPort { return p.from }

// Close closes the path. Anything sent to the client afterwards is dropped.
func (p *RelayedPath) Close() {
	r := &p.server.relayed
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.byAddr, p.from)
}

// Take handles a datagram from the client that arrived at the given time.
func (p *RelayedPath) Take(b []byte, at int64) {
	p.server.take(&udp.Datagram{B: b, From: p.from, At: at})
}

// WriteTo sends a datagram to the client. The address is ignored.
func (p *RelayedPath) WriteTo(b []byte, _ net.Addr) (int, error) {
	if p != nil {
		p.send(b)
	}
	return len(b), nil
}

// pathTo returns the path to a relayed client, or nil if the path has been closed. The second result is false for
// clients that are reached through a socket.
func (s *Server) pathTo(a netip.AddrPort) (*RelayedPath, bool) {
	if !IsRelayed(a.Addr()) {
		return nil, false
	}
	s.relayed.mu.RLock()
	defer s.relayed.mu.RUnlock()
	return s.relayed.byAddr[a], true
}

// RelayedClient returns the real address of the client that a dummy address identifies, or the zero Addr.
func (s *Server) RelayedClient(dummy netip.AddrPort) netip.Addr {
	if p, _ := s.pathTo(dummy); p != nil {
		return p.client
	}
	return netip.Addr{}
}
