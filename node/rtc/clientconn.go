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
	"maille/node/media"
)

// peerUDP and peerTCP are the node's sockets as one peer's ICE agent sees them: media goes to the
// peer, and DTLS through its filter.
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

// GetConnByUfrag takes connections to any address, see anyLocal.
func (m peerTCP) GetConnByUfrag(ufrag string, ipv6 bool, _ net.IP) (net.PacketConn, error) {
	c, err := m.TCPMuxDefault.GetConnByUfrag(ufrag, ipv6, net.IPv6unspecified)
	if err != nil {
		return nil, err
	}
	return &tcpConn{c, m.peer}, nil
}

// errPath replaces io.ErrClosedPipe. ICE takes all other errors of sending for a loss; that one
// it hands to DTLS and SCTP, which then end for good. But pion's muxes return it whenever they
// have no connection: while ICE restarts or has failed, and when a client's TCP connection has
// ended, all of which a session outlives.
var errPath = errors.New("rtc: no path to the client")

func asLoss(err error) error {
	if errors.Is(err, io.ErrClosedPipe) {
		return errPath
	}
	return err
}

// udpConn is a client's UDP traffic. pion calls the methods that allocate nothing.
type udpConn struct {
	net.PacketConn
	conn ice.AddrPortReaderWriter
	peer *Peer
}

func (c *udpConn) ReadFromAddrPort(b []byte) (int, netip.AddrPort, error) {
	for {
		n, from, err := c.conn.ReadFromAddrPort(b)
		if err != nil || !c.peer.takes(b[:n], from) {
			return n, from, err
		}
	}
}

func (c *udpConn) WriteToAddrPort(b []byte, to netip.AddrPort) (int, error) {
	c.peer.filter.sent(b)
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
		case err == nil && !c.peer.takes(b[:n], netip.AddrPort{}),
			errors.Is(err, io.ErrClosedPipe), errors.Is(err, os.ErrDeadlineExceeded):
			return n, from, err
		}
		// Any other error ends one connection only. ICE would never read the others.
	}
}

func (c *tcpConn) WriteTo(b []byte, to net.Addr) (int, error) {
	c.peer.filter.sent(b)
	if a, ok := to.(*net.TCPAddr); ok && !media.IsMedia(b) {
		remote := netip.AddrPortFrom(a.AddrPort().Addr().Unmap(), uint16(a.Port))
		if c.peer.tcp.written(c, remote) {
			// An ICE-lite agent writes only to an address whose check proved the session's password.
			c.peer.engine.tcpLimit.Authenticated(remote, c.peer)
		}
	}
	n, err := c.PacketConn.WriteTo(b, to)
	return n, asLoss(err)
}

// takes reports whether a datagram is not for pion: media, and DTLS over its bounds. from is zero for TCP.
func (p *Peer) takes(b []byte, from netip.AddrPort) bool {
	if !media.IsMedia(b) {
		return isDTLS(b) && (p.closing() || !p.filter.passes(b)) // see settleTime
	}
	switch {
	case !p.media.Take(b, p.engine.now()):
		p.refuse(guard.Packet)
	case from.IsValid():
		p.media.Heard(from) // media from there skips pion from now on
	}
	return true
}

// setRoute sends media over the address pair that ICE has selected: media leaves beside pion. It must ask pion for
// nothing: a connection that closes waits for it, and holds the lock of its ICE agent.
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
		p.media.SetRoute(media.Route{To: to})
		p.media.Heard(to)
	} else if over := p.tcp.to(to); over != nil {
		p.media.SetRoute(media.Route{To: to, Over: over})
	}
}

// maxTCPPaths: browsers open a TCP connection for each pair of addresses.
const maxTCPPaths = 16

// tcpPaths are the conns by which the client's TCP connections were written to last.
type tcpPaths struct {
	mu    sync.Mutex // guards conns
	conns map[netip.AddrPort]net.PacketConn
}

// written is called with every packet that is not media, so a path that was forgotten is soon back.
// It reports whether the path is new.
func (t *tcpPaths) written(over net.PacketConn, to netip.AddrPort) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.conns == nil || len(t.conns) == maxTCPPaths {
		t.conns = make(map[netip.AddrPort]net.PacketConn)
	}
	known := t.conns[to] != nil
	t.conns[to] = over
	return !known
}

func (t *tcpPaths) to(at netip.AddrPort) net.PacketConn {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.conns[at]
}
