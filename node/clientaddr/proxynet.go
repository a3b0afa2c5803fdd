package clientaddr

import (
	"log/slog"
	"net"
	"net/netip"
	"slices"

	"maille/mesh"
	"maille/node/limits/rejection"
	"maille/relay/fault"
)

// This file accepts the PROXY protocol, versions 1 and 2, with which a layer-4 proxy passes on its client's
// address (https://www.haproxy.org/download/3.0/doc/proxy-protocol.txt).
//
// The configuration decides whether a connection starts with a header; its content never does (section 2 of the
// specification). If the header were optional, a client behind a proxy that adds none could send its own.
//
// github.com/pires/go-proxyproto parses the header. Its listener is not used, because it reads the header in
// RemoteAddr, so one silent connection would block an accept loop that limits connections by address.

// ProxyProtocolNet is a network whose listeners on Ports require a header from trusted proxies, and return the client's
// address as a connection's RemoteAddr. Connections from other hosts are passed on unread.
type ProxyProtocolNet struct {
	mesh.Net
	Ports   []int
	Trusted func(netip.Addr) bool
	// Refused counts the connections that are closed for lack of a valid header. It may be nil.
	Refused *rejection.Counts
	// Faults recovers panics. It may be nil.
	Faults *fault.Monitor
	Log    *slog.Logger
}

// Listen implements mesh.Net.
func (n *ProxyProtocolNet) Listen(network, addr string) (net.Listener, error) {
	ln, err := n.Net.Listen(network, addr)
	if err != nil {
		return nil, err
	}
	if local, ok := ln.Addr().(*net.TCPAddr); ok && slices.Contains(n.Ports, local.Port) {
		return newListener(ln, n), nil
	}
	return ln, nil
}

func (n *ProxyProtocolNet) isProxy(addr net.Addr) bool {
	tcp, ok := addr.(*net.TCPAddr)
	return ok && n.Trusted(tcp.AddrPort().Addr().Unmap().WithZone(""))
}
