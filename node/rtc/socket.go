package rtc

import (
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/stun/v4"
	"github.com/pion/transport/v5"
	"github.com/pion/transport/v5/vnet"

	"maille/node/guard"
	"maille/node/media"
)

// hosts are the addresses for the node's candidates, best first. They may change while the node runs.
type hosts struct{ atomic.Pointer[[]net.IP] }

// firstOfFamily returns the first address of each family, for which ICE has candidates.
func (h *hosts) firstOfFamily() (out []net.IP) {
	for _, ip := range *h.Load() {
		if !slices.ContainsFunc(out, func(o net.IP) bool { return (o.To4() == nil) == (ip.To4() == nil) }) {
			out = append(out, ip)
		}
	}
	return out
}

// SetHostIPs changes the addresses for candidates, at least one. Connections keep theirs until ICE
// restarts.
func (e *Engine) SetHostIPs(ips []net.IP) {
	ips = slices.Clone(ips)
	e.hosts.Store(&ips)
}

// socket seems to be bound to the unspecified address, which lets one mux serve both address families.
type socket struct {
	*media.Rest
	roaming roaming
	refused *guard.Counts
}

func (s *socket) LocalAddr() net.Addr {
	a := &net.UDPAddr{IP: net.IPv6unspecified}
	if own, ok := s.Rest.LocalAddr().(*net.UDPAddr); ok {
		a.Port = own.Port
	}
	return a
}

// ReadFromAddrPort returns the next datagram that roaming admits.
func (s *socket) ReadFromAddrPort(b []byte) (int, netip.AddrPort, error) {
	for {
		n, from, err := s.Rest.ReadFromAddrPort(b)
		if err != nil || s.roaming.admits(b[:n], from, time.Now()) {
			return n, from, err
		}
		s.refused.Add(guard.Address)
	}
}

// mux shows ICE one local candidate per address family. Every candidate has a reader of its own on the
// shared socket, so packets would overtake each other. Peer.allCandidates adds the other addresses.
type mux struct {
	*ice.UDPMuxDefault
	hosts  *hosts
	socket *socket
}

func newMux(s *socket, n hostNet) *mux {
	log := logger{log: slog.New(slog.DiscardHandler), refused: s.refused, scope: scopeMux}
	return &mux{ice.NewUDPMuxDefault(ice.UDPMuxParams{UDPConn: s, Logger: log, Net: n}), n.hosts, s}
}

// GetConn begins an ICE session's traffic.
func (m *mux) GetConn(ufrag string, a net.Addr) (net.PacketConn, error) {
	m.socket.roaming.add(ufrag)
	return m.UDPMuxDefault.GetConn(ufrag, a)
}

// RemoveConnByUfrag is called when the session's agent closes or restarts.
func (m *mux) RemoveConnByUfrag(ufrag string) {
	m.UDPMuxDefault.RemoveConnByUfrag(ufrag)
	m.socket.roaming.remove(ufrag)
}

// GetListenAddresses is called whenever a connection gathers its candidates.
func (m *mux) GetListenAddresses() (out []net.Addr) {
	for _, ip := range m.hosts.firstOfFamily() {
		out = append(out, &net.UDPAddr{IP: ip, Port: m.LocalAddr().(*net.UDPAddr).Port})
	}
	return out
}

// roamWindow is how long an address from which a client proved itself counts.
const roamWindow = 10 * time.Minute

// roaming bounds the addresses from which one ICE session receives checks to maxCandidates in a
// roamWindow: pion makes a candidate of each that proves the session's password, keeps it to the
// session's end, and looks through all of them.
type roaming struct {
	mu       sync.Mutex // guards all below
	sessions map[string]*addressWindow
}

// addressWindow has one session's addresses of this window and of the one before.
type addressWindow struct {
	now, before []netip.AddrPort
	since       time.Time
}

func (r *roaming) add(ufrag string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sessions == nil {
		r.sessions = make(map[string]*addressWindow)
	}
	if r.sessions[ufrag] == nil {
		r.sessions[ufrag] = new(addressWindow)
	}
}

func (r *roaming) remove(ufrag string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.sessions, ufrag)
}

// admits refuses only connectivity checks of a session that got them from enough other addresses.
func (r *roaming) admits(b []byte, from netip.AddrPort, now time.Time) bool {
	user, ok := checkOf(b)
	if !ok {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.sessions[user]
	if s == nil {
		return true // the mux drops it
	}
	if now.Sub(s.since) > roamWindow {
		s.before, s.now, s.since = s.now, nil, now
	}
	room := len(s.now) < maxCandidates
	switch {
	case slices.Contains(s.now, from):
	case room:
		s.now = append(s.now, from)
	default:
		return slices.Contains(s.before, from)
	}
	return true
}

// checkOf returns whom a connectivity check is for (RFC 8445 section 7.2.2), false for other datagrams.
func checkOf(b []byte) (ufrag string, ok bool) {
	m := stun.Message{Raw: b}
	if !stun.IsMessage(b) || m.Decode() != nil || m.Type != stun.BindingRequest {
		return "", false
	}
	user, err := m.Get(stun.AttrUsername)
	if err != nil {
		return "", false
	}
	ufrag, _, ok = strings.Cut(string(user), ":")
	return ufrag, ok && ufrag != ""
}

// hostNet is all that ICE may know of this machine's network. It has no address to dial from or listen on.
type hostNet struct {
	*vnet.Net
	hosts *hosts
}

func (n hostNet) Interfaces() ([]*transport.Interface, error) {
	up := transport.NewInterface(net.Interface{Index: 1, MTU: 1500, Name: "media", Flags: net.FlagUp})
	for _, ip := range n.hosts.firstOfFamily() {
		up.AddAddress(&net.IPNet{IP: ip})
	}
	return []*transport.Interface{up}, nil
}

const (
	// maxTCP connections, for clients behind strict firewalls, are ten times what a node carries of them.
	maxTCP = 4096
	// maxTCPPerIP limits the connections from one address that have not passed an ICE check yet. That
	// takes one round trip, and an office behind one NAT joins its meetings on the hour.
	maxTCPPerIP = 512
)

// anyLocal is the listener of ICE-TCP as pion's mux is to see it: bound to no address, and so are
// its connections. The mux hands a connection to the session whose candidate has the connection's
// local address, and a candidate has the advertised address: behind a 1:1 NAT no connection ever
// arrives at that one. The username in a connection's first check names the session well enough.
type anyLocal struct{ net.Listener }

func (l anyLocal) Addr() net.Addr { return unspecified(l.Listener.Addr()) }

func (l anyLocal) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return anyLocalConn{c}, nil
}

type anyLocalConn struct{ net.Conn }

func (c anyLocalConn) LocalAddr() net.Addr { return unspecified(c.Conn.LocalAddr()) }

// unspecified keeps only the port. One value serves both families: the mux looks at the client's address.
func unspecified(a net.Addr) net.Addr {
	port := 0
	if t, ok := a.(*net.TCPAddr); ok {
		port = t.Port
	}
	return &net.TCPAddr{IP: net.IPv6unspecified, Port: port}
}
