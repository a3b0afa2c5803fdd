package sim

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// firstEphemeral is the start of the ephemeral port range (RFC 6335 section 6).
const firstEphemeral = 49152

// Host is a simulated machine. It implements mesh.Net.
type Host struct {
	n            *Network
	name, region string

	// Network.mu guards the fields below. The socket tables are keyed by bound address, which is the unspecified
	// address for wildcard sockets.
	ips       []netip.Addr
	down      bool
	isolated  bool
	thawAt    int64 // see Network.Freeze
	links     map[*Host]*link
	udp       map[netip.AddrPort]*udpConn
	listeners map[netip.AddrPort]*listener
	streams   map[*stream]struct{}
	nextPort  uint16
}

var localhost = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// Name returns the host's name. Other hosts can use it as an address.
func (h *Host) Name() string { return h.name }

// Region returns the region of the host.
func (h *Host) Region() string { return h.region }

// IP returns the host's first address.
func (h *Host) IP() net.IP {
	h.n.mu.Lock()
	defer h.n.mu.Unlock()
	return h.ips[0].AsSlice()
}

// AddIP adds an address to the host.
func (h *Host) AddIP(ip string) {
	h.n.mu.Lock()
	defer h.n.mu.Unlock()
	h.addIP(ip)
}

func (h *Host) addIP(ip string) {
	a := netip.MustParseAddr(ip).Unmap()
	if h.n.byIP[a] != nil || a.IsLoopback() || a.IsUnspecified() {
		panic(fmt.Sprintf("sim: address %s is already in use or not a valid host address", ip))
	}
	h.ips = append(h.ips, a)
	h.n.byIP[a] = h
}

// ListenPacket opens a UDP socket. An empty or unspecified host binds to all addresses, and port 0 selects a free port.
func (h *Host) ListenPacket(network, addr string) (net.PacketConn, error) {
	at, err := h.resolve(network, addr)
	if err != nil {
		return nil, opError("listen", network, nil, err)
	}
	c, err := h.openUDP(network, at, netip.AddrPort{})
	if err != nil {
		return nil, err
	}
	return c, nil
}

// Listen opens a TCP listener.
func (h *Host) Listen(network, addr string) (net.Listener, error) {
	at, err := h.resolve(network, addr)
	if err != nil {
		return nil, opError("listen", network, nil, err)
	}
	l, err := h.openListener(network, at)
	if err != nil {
		return nil, err
	}
	return l, nil
}

// DialContext opens a TCP connection or a connected UDP socket.
func (h *Host) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	to, err := h.resolve(network, addr)
	if err != nil {
		return nil, opError("dial", network, nil, err)
	}
	if strings.HasPrefix(network, "udp") {
		c, err := h.dialUDP(network, netip.AddrPort{}, to)
		if err != nil {
			return nil, err
		}
		return c, nil
	}
	s, err := h.dialTCP(ctx, network, netip.AddrPort{}, to)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// resolve parses "host:port". The host is an IP address, the name of a host, "localhost", or
// empty for the unspecified address.
func (h *Host) resolve(network, addr string) (netip.AddrPort, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return netip.AddrPort{}, err
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil && port != "" {
		return netip.AddrPort{}, &net.AddrError{Err: "invalid port", Addr: addr}
	}
	h.n.mu.Lock()
	defer h.n.mu.Unlock()
	var ip netip.Addr
	switch {
	case host == "localhost":
		ip = localhost
	case host == "":
		ip = h.anyAddr(network)
	case h.n.hosts[host] != nil:
		ip = h.n.hosts[host].ips[0]
	default:
		if ip, err = netip.ParseAddr(host); err != nil {
			return netip.AddrPort{}, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
		}
	}
	return netip.AddrPortFrom(ip.Unmap().WithZone(""), uint16(number)), nil
}

// anyAddr returns the unspecified address that a real host would report: "::" if the host has an IPv6 address, and
// "0.0.0.0" otherwise.
func (h *Host) anyAddr(network string) netip.Addr {
	if !strings.HasSuffix(network, "4") {
		for _, ip := range h.ips {
			if ip.Is6() {
				return netip.IPv6Unspecified()
			}
		}
	}
	return netip.IPv4Unspecified()
}

// owns reports whether sockets of this host can bind the address.
func (h *Host) owns(ip netip.Addr) bool {
	return ip.IsUnspecified() || ip.IsLoopback() || h.n.byIP[ip] == h
}

// find returns the host that owns an address, as seen from this host. n.mu must be held.
func (h *Host) find(ip netip.Addr) *Host {
	if ip.IsLoopback() || ip.IsUnspecified() {
		return h
	}
	return h.n.byIP[ip]
}

// source returns the source address for packets to a peer. If the socket is not bound to a specific address, source
// selects one of the host's addresses.
func (h *Host) source(bound, to netip.Addr) netip.Addr {
	if !bound.IsUnspecified() && bound.IsValid() {
		return bound
	}
	if to.IsLoopback() || to.IsUnspecified() {
		return localhost
	}
	for _, ip := range h.ips {
		if ip.Is4() == to.Is4() {
			return ip
		}
	}
	return h.ips[0]
}

// bind checks that a new socket can use the address, and chooses a port if it is 0. n.mu must be held.
func bind[S any](h *Host, table map[netip.AddrPort]S, at netip.AddrPort) (netip.AddrPort, error) {
	switch {
	case h.down || h.n.closed:
		return at, os.NewSyscallError("bind", syscall.ENETDOWN)
	case !h.owns(at.Addr()):
		return at, os.NewSyscallError("bind", syscall.EADDRNOTAVAIL)
	case at.Port() != 0:
		if taken(table, at) {
			return at, os.NewSyscallError("bind", syscall.EADDRINUSE)
		}
		return at, nil
	}
	for range 1<<16 - firstEphemeral {
		at = netip.AddrPortFrom(at.Addr(), h.nextPort)
		if h.nextPort++; h.nextPort == 0 {
			h.nextPort = firstEphemeral
		}
		if !taken(table, at) {
			return at, nil
		}
	}
	return at, os.NewSyscallError("bind", syscall.EADDRINUSE)
}

func taken[S any](table map[netip.AddrPort]S, at netip.AddrPort) bool {
	if at.Addr().IsUnspecified() {
		for other := range table {
			if other.Port() == at.Port() {
				return true
			}
		}
		return false
	}
	_, ok := lookup(table, at)
	return ok
}

// lookup returns the socket that receives packets sent to an address.
func lookup[S any](table map[netip.AddrPort]S, at netip.AddrPort) (S, bool) {
	if s, ok := table[at]; ok {
		return s, true
	}
	if s, ok := table[netip.AddrPortFrom(netip.IPv4Unspecified(), at.Port())]; ok {
		return s, true
	}
	s, ok := table[netip.AddrPortFrom(netip.IPv6Unspecified(), at.Port())]
	return s, ok
}

func opError(op, network string, addr net.Addr, err error) error {
	return &net.OpError{Op: op, Net: network, Addr: addr, Err: err}
}
