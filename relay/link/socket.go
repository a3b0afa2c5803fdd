package link

import (
	"net"
	"net/netip"
	"sync"
	"syscall"

	"maille/relay"
	"maille/relay/udp"
)

// socket lets QUIC and direct datagrams share a UDP socket. It batches packets (see relay/udp), because a system call
// costs more than all other processing of a packet, and quic-go itself only batches full-size packets of a single
// connection.
//
// Write errors are counted rather than returned, because they may relate to a different peer. QUIC treats the packet as
// lost.
type socket struct {
	net.PacketConn // provides the local address and deadlines
	udp            *udp.Socket
	direct         func(b []byte, at int64)

	// The fields below are accessed only by QUIC's read goroutine.
	datagrams [64]udp.Datagram
	next, n   int // datagrams[next:n] have not been returned yet

	mu      sync.RWMutex // guards senders
	senders map[netip.AddrPort]sender
}

// sender is a remote address from which packets have been received.
type sender struct {
	addr *net.UDPAddr // cached to avoid an allocation per packet
	to   netip.Addr   // local address that the sender sends to; replies must come from this address
}

// maxSenders limits the size of the address cache, because source addresses can be spoofed.
const maxSenders = 4096

// newSocket returns a socket that calls direct with each direct datagram and its kernel receive timestamp.
func newSocket(conn net.PacketConn, direct func(b []byte, at int64)) *socket {
	return &socket{PacketConn: conn, udp: udp.New(conn, relay.Now), direct: direct, senders: make(map[netip.AddrPort]sender)}
}

// forQUIC returns the socket for use by quic-go, exposing the raw connection if there is one so that quic-go can set
// socket options.
func (s *socket) forQUIC() net.PacketConn {
	if c, ok := s.PacketConn.(*net.UDPConn); ok {
		return struct {
			*socket
			syscall.Conn
		}{s, c}
	}
	return s
}

// ReadFrom returns the next QUIC packet.
func (s *socket) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		if s.next == s.n {
			n, err := s.udp.Read(s.datagrams[:])
			if err != nil {
				return 0, nil, err
			}
			s.next, s.n = 0, n
		}
		d := &s.datagrams[s.next]
		s.next++
		if !isDirect(d.B) {
			return copy(b, d.B), s.sender(d), nil
		}
		s.direct(d.B, d.At)
	}
}

func (s *socket) sender(d *udp.Datagram) *net.UDPAddr {
	s.mu.RLock()
	known, ok := s.senders[d.From]
	s.mu.RUnlock()
	if ok && known.to == d.To {
		return known.addr
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.senders) >= maxSenders {
		clear(s.senders)
	}
	addr := net.UDPAddrFromAddrPort(d.From)
	s.senders[d.From] = sender{addr, d.To}
	return addr
}

// WriteTo sends a QUIC packet.
func (s *socket) WriteTo(b []byte, to net.Addr) (int, error) {
	m := udp.Message{B: b}
	if a, ok := to.(*net.UDPAddr); ok {
		m.To = a.AddrPort()
	}
	s.mu.RLock()
	m.From = s.senders[m.To].to
	s.mu.RUnlock()
	s.udp.Write([]udp.Message{m})
	return len(b), nil
}

// SetReadBuffer and SetWriteBuffer are called by quic-go. They do nothing, because relay/udp has already set the buffer
// sizes.
func (s *socket) SetReadBuffer(int) error  { return nil }
func (s *socket) SetWriteBuffer(int) error { return nil }
