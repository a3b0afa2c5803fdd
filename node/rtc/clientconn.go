package rtc

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"

	"github.com/pion/ice/v4"
	"github.com/pion/webrtc/v4"

	"maille/node/guard"
	"maille/node/rtc/rtpio"
)

// peerUDP and peerTCP wrap the node's sockets for one peer's ICE agent. They divert media to the peer and pass DTLS
// through the peer's filter.
type peerUDP struct {
	*mux
	peer *Peer
}

func (m peerUDP) GetConn(ufrag string, a net.Addr) (net.PacketConn, error) {
	c, err := m.mux.GetConn(ufrag, a)
	if err != nil {
		return nil, err
	}
	return &udpConn{c, c.(ice.AddrPortReaderWriter), m.peer}, nil
}

type peerTCP struct {
	*ice.TCPMuxDefault
	peer *Peer
}

// GetConnByUfrag ignores the local IP address, so that connections to any local address are accepted; see anyLocal.
func (m peerTCP) GetConnByUfrag(ufrag string, ipv6 bool, _ net.IP) (net.PacketConn, error) {
	c, err := m.TCPMuxDefault.GetConnByUfrag(ufrag, ipv6, net.IPv6unspecified)
	if err != nil {
		return nil, err
	}
	return &tcpConn{c, m.peer}, nil
}

// errPath replaces io.ErrClosedPipe. ICE treats every other send error as packet loss, but passes that one on to DTLS
// and SCTP, which then shut down permanently. pion's muxes return it whenever they have no connection: during an ICE
// restart, after ICE has failed, and after a client's TCP connection has closed. A session must survive all of these.
var errPath = errors.New("rtc: no network path to the client")

func asLoss(err error) error {
	if errors.Is(err, io.ErrClosedPipe) {
		return errPath
	}
	return err
}

// udpConn carries one client's UDP traffic. pion uses the AddrPort methods, which do not allocate.
type udpConn struct {
	net.PacketConn
	conn ice.AddrPortReaderWriter
	peer *Peer
}

func (c *udpConn) ReadFromAddrPort(b []byte) (int, netip.AddrPort, error) {
	for {
		n, from, err := c.conn.ReadFromAddrPort(b)
		if err != nil || !c.peer.intercept(b[:n], from) {
			return n, from, err
		}
	}
}

func (c *udpConn) WriteToAddrPort(b []byte, to netip.AddrPort) (int, error) {
	c.peer.do(func() { c.peer.filter.sent(b) })
	n, err := c.conn.WriteToAddrPort(b, to)
	return n, asLoss(err)
}

func (c *udpConn) ReadFrom(b []byte) (int, net.Addr, error) {
	n, from, err := c.ReadFromAddrPort(b)
	return n, net.UDPAddrFromAddrPort(from), err
}

func (c *udpConn) WriteTo(b []byte, to net.Addr) (int, error) {
	return c.WriteToAddrPort(b, to.(*net.UDPAddr).AddrPort())
}

type tcpConn struct {
	net.PacketConn
	peer *Peer
}

func (c *tcpConn) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := c.PacketConn.ReadFrom(b)
		switch {
		case err == nil && !c.peer.intercept(b[:n], netip.AddrPort{}),
			errors.Is(err, io.ErrClosedPipe), errors.Is(err, os.ErrDeadlineExceeded):
			return n, from, err
		}
		// Any other error affects only one TCP connection. If it were returned, ICE would stop reading the others.
	}
}

func (c *tcpConn) WriteTo(b []byte, to net.Addr) (int, error) {
	c.peer.do(func() { c.noteSent(b, to) })
	n, err := c.PacketConn.WriteTo(b, to)
	return n, asLoss(err)
}

func (c *tcpConn) noteSent(b []byte, to net.Addr) {
	c.peer.filter.sent(b)
	if a, ok := to.(*net.TCPAddr); ok && !rtpio.IsMedia(b) {
		remote := netip.AddrPortFrom(a.AddrPort().Addr().Unmap(), uint16(a.Port))
		if c.peer.tcp.record(c, remote) {
			// An ICE-lite agent only writes to an address that has sent a check authenticated with the session's
			// password.
			c.peer.engine.tcpLimit.Authenticated(remote, c.peer)
		}
	}
}

// intercept handles the datagrams that must not reach pion: media, and DTLS records that exceed the client's limits. It
// reports whether b was such a datagram. from is zero for TCP.
func (p *Peer) intercept(b []byte, from netip.AddrPort) (taken bool) {
	return p.unit.Do(func() { taken = p.take(b, from) }) != nil || taken
}

func (p *Peer) take(b []byte, from netip.AddrPort) bool {
	if !rtpio.IsMedia(b) {
		return isDTLS(b) && (p.closing() || !p.filter.passes(b)) // drop DTLS while closing; see settleTime
	}
	switch {
	case !p.media.Take(b, p.engine.now()):
		p.refuse(guard.Packet)
	case from.IsValid():
		p.media.Heard(from) // later media from this address bypasses pion
	}
	return true
}

// setRoute routes media over the candidate pair that ICE selected, because outgoing media bypasses pion. It must not
// call into pion: a closing connection waits for setRoute while holding the lock of its ICE agent.
func (p *Peer) setRoute(pair *webrtc.ICECandidatePair) {
	if pair == nil || pair.Remote == nil {
		return
	}
	ip, err := netip.ParseAddr(pair.Remote.Address)
	if err != nil {
		return
	}
	to := netip.AddrPortFrom(ip.Unmap(), pair.Remote.Port)
	if pair.Local.Protocol != webrtc.ICEProtocolTCP {
		p.media.SetRoute(rtpio.Route{To: to})
		p.media.Heard(to)
	} else if conn := p.tcp.lookup(to); conn != nil {
		p.media.SetRoute(rtpio.Route{To: to, Over: conn})
	}
}

// maxTCPPaths limits the entries in tcpPaths. Browsers open one TCP connection for each pair of addresses.
const maxTCPPaths = 16

// tcpPaths maps each remote TCP address of a client to the conn that was last used to write to it.
type tcpPaths struct {
	mu    sync.Mutex // guards conns
	conns map[netip.AddrPort]net.PacketConn
}

// record remembers the conn for an address and reports whether the address is new. It is called for every non-media
// packet, so an evicted entry is soon restored.
func (t *tcpPaths) record(conn net.PacketConn, to netip.AddrPort) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.conns == nil || len(t.conns) == maxTCPPaths {
		t.conns = make(map[netip.AddrPort]net.PacketConn)
	}
	known := t.conns[to] != nil
	t.conns[to] = conn
	return !known
}

func (t *tcpPaths) lookup(at netip.AddrPort) net.PacketConn {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.conns[at]
}
