package rtpio

import (
	"net"
	"net/netip"
	"time"

	"maille/relay/udp"
)

// LocalAddr returns the address that the sockets are bound to.
func (s *Server) LocalAddr() net.Addr { return s.port.LocalAddr() }

// Unsent is udp.Port.Unsent for the server's sockets.
func (s *Server) Unsent() map[string]uint64 { return s.port.Unsent() }

// Fallbacks is udp.Port.Fallbacks for the server's sockets.
func (s *Server) Fallbacks() map[string]error { return s.port.Fallbacks() }

// Send sends a datagram immediately, without batching. local is the node's address that the client sends to
// (udp.Datagram.To), or the zero Addr if it is unknown.
func (s *Server) Send(b []byte, to netip.AddrPort, local netip.Addr) {
	if path, relayed := s.pathTo(to); relayed {
		_, _ = path.WriteTo(b, nil)
		return
	}
	if !s.wildcard {
		local = netip.Addr{}
	}
	s.shardOf(to).sender.queue.Write([]udp.Message{{B: b, Size: len(b), To: to, From: local}})
}

// sourceFor returns the source address for a client's media. It returns the zero Addr if the kernel would choose local
// anyway, because an explicit source address costs a lookup for every packet.
func (s *Server) sourceFor(client netip.AddrPort, local netip.Addr) netip.Addr {
	if !s.wildcard || !local.IsValid() {
		return netip.Addr{}
	}
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(client)) // does not send any packet
	if err != nil {
		return local
	}
	defer func() { _ = c.Close() }()
	if a, ok := c.LocalAddr().(*net.UDPAddr); ok && a.AddrPort().Addr().Unmap() == local {
		return netip.Addr{}
	}
	return local
}

// NoDeadlines provides no-op deadline methods for in-memory connections that never use deadlines.
type NoDeadlines struct{}

func (NoDeadlines) SetDeadline(time.Time) error      { return nil }
func (NoDeadlines) SetReadDeadline(time.Time) error  { return nil }
func (NoDeadlines) SetWriteDeadline(time.Time) error { return nil }
