package sip

import (
	"errors"
	"net"
	"net/netip"
	"time"

	"maille/node/limits/rejection"
)

const (
	// maxConnections limits the total number of TCP connections, and trunkConnections the number per source address.
	maxConnections   = 1000
	trunkConnections = 200

	// closeGrace is how long sipgo keeps a closed UDP socket. It handles each request on a new goroutine, and if that
	// finds no socket, opens one that nothing would ever close.
	closeGrace = 100 * time.Millisecond
)

// knownPackets drops datagrams from addresses that no trunk lists. Trunks that only have a password must use TCP,
// because UDP source addresses can be spoofed and sipgo keeps state for each one.
type knownPackets struct {
	net.PacketConn
	known   func(netip.Addr) bool
	reading func() // called before each read
}

// Close does nothing, because sipgo also calls it when its read loop panics, and the restarted loop needs the socket.
// server.close closes the socket.
func (k *knownPackets) Close() error { return nil }

func (k *knownPackets) ReadFrom(b []byte) (int, net.Addr, error) {
	k.reading()
	for failed := 0; ; {
		n, from, err := k.PacketConn.ReadFrom(b)
		a, ok := from.(*net.UDPAddr)
		switch {
		case errors.Is(err, net.ErrClosed):
			time.Sleep(closeGrace)
			return 0, nil, err
		case err != nil:
			if failed++; failed == 100 { // an ICMP error is reported only once
				return 0, nil, err
			}
		case ok && k.known(a.AddrPort().Addr()):
			return n, from, nil
		}
	}
}

// guardListener wraps l to close connections that come from unknown addresses or exceed the connection limits.
func (v *server) guardListener(l net.Listener) net.Listener {
	s := v.service
	return rejection.Listen(&knownListener{l, s.allowsAddr}, maxConnections, trunkConnections, s.deps.Refused)
}

type knownListener struct {
	net.Listener
	known func(netip.Addr) bool
}

func (k *knownListener) Accept() (net.Conn, error) {
	for {
		c, err := k.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if a, ok := c.RemoteAddr().(*net.TCPAddr); ok && k.known(a.AddrPort().Addr()) {
			return c, nil
		}
		_ = c.Close()
	}
}
