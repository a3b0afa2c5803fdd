package turn

import (
	"encoding/binary"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/pion/stun/v4"

	"maille/relay/fault"
	"maille/relay/udp"
)

// client is a TURN client, identified by its UDP address or its connection.
type client struct {
	port   *port
	remote netip.Addr
	addr   netip.AddrPort // the remote address, unless assignAddress replaces it
	net    net.Addr       // the same address as a net.Addr, for pion/turn
	unit   *fault.Unit    // a panic disconnects the client
	relay  atomic.Pointer[allocation]
	stream *stream // nil for UDP
	// socket and local are used only for UDP. local is the address that the client sends to and that replies must come
	// from. It is the zero Addr if the socket is bound to a single address.
	socket *udp.Socket
	local  netip.Addr
}

func (p *port) newClient(addr net.Addr) *client {
	c := &client{port: p, remote: addrPort(addr).Addr(), addr: addrPort(addr), net: addr}
	c.unit = p.server.cfg.Faults.Unit(fault.Session, c.disconnect, "transport", p.name, "remote", addr)
	return c
}

// disconnect ends the client's allocation and connection.
func (c *client) disconnect(error) {
	if c.stream != nil {
		_ = c.stream.raw.Close()
	}
	if a := c.relay.Load(); a != nil {
		_ = a.Close()
	}
}

// do calls f, and disconnects the client if f panics. It is for goroutines that serve all clients: the UDP reader and
// those of pion/turn.
func (c *client) do(f func()) { _ = c.unit.Do(f) }

// channelHeader is the size of a ChannelData header: channel number and length (RFC 8656 section 12.4).
const channelHeader = 4

// take handles a message from the client that arrived at the given time.
func (c *client) take(b []byte, at int64) {
	s := c.port.server
	switch {
	case isChannelData(b):
		n := int(binary.BigEndian.Uint16(b[2:]))
		if a := c.relay.Load(); a != nil && n <= len(b)-channelHeader {
			a.fromClient(binary.BigEndian.Uint16(b), b[channelHeader:][:n], at)
		}
	case stun.IsMessage(b) && len(b) <= maxMessage:
		select {
		case c.port.control <- &message{from: c, b: append([]byte(nil), b...)}:
		default:
			s.count.refuse(backlog)
		}
	default:
		s.count.refuse(malformed)
	}
}

// isChannelData reports whether b is ChannelData rather than STUN (RFC 8656 section 12).
func isChannelData(b []byte) bool { return len(b) >= channelHeader && b[0]>>6 == 1 }

var frames = sync.Pool{New: func() any { return new([channelHeader + maxMessage]byte) }}

// write sends a datagram on a channel, or a control message if channel is 0. It does not block on the client.
func (c *client) write(channel uint16, b []byte) {
	if c.stream != nil {
		c.stream.write(channel, b)
		return
	}
	if channel != 0 && len(b) <= maxMessage {
		f := frames.Get().(*[channelHeader + maxMessage]byte)
		defer frames.Put(f)
		b = append(appendHeader(f[:0], channel, len(b)), b...)
	}
	c.socket.Write([]udp.Message{{B: b, To: c.addr, From: c.local}})
}

func appendHeader(b []byte, channel uint16, n int) []byte {
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(b, channel), uint16(n))
}

// openUDP serves clients on a UDP socket.
func (s *Server) openUDP(conn net.PacketConn) error {
	socket := udp.New(conn, now)
	p, err := s.open(UDP, socket.Close)
	if err != nil {
		return err
	}
	local, _ := conn.LocalAddr().(*net.UDPAddr)
	wildcard := local == nil || local.IP.IsUnspecified()
	fault.Critical(&s.wg, func() {
		in := make([]udp.Datagram, 64)
		for {
			n, err := socket.Read(in)
			if err != nil {
				return
			}
			for _, d := range in[:n] {
				c := p.client(d.From)
				if c == nil {
					c = p.newClient(net.UDPAddrFromAddrPort(d.From))
					c.socket = socket
					if wildcard {
						c.local = d.To
					}
				}
				c.do(func() { c.take(d.B, d.At) })
			}
		}
	})
	return nil
}
