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
	"maille/node/rtc/rtpio"
	"maille/relay/fault"
)

// hosts are the addresses for the node's candidates, in order of preference. They may change at run time.
type hosts struct{ atomic.Pointer[[]net.IP] }

// firstOfFamily returns the first address of each IP family. ICE only gathers candidates for these.
func (h *hosts) firstOfFamily() (out []net.IP) {
	for _, ip := range *h.Load() {
		if !slices.ContainsFunc(out, func(o net.IP) bool { return (o.To4() == nil) == (ip.To4() == nil) }) {
			out = append(out, ip)
		}
	}
	return out
}

// SetHostIPs changes the addresses for the node's candidates. ips must not be empty. Existing connections keep their
// addresses until ICE restarts.
func (e *Engine) SetHostIPs(ips []net.IP) {
	ips = slices.Clone(ips)
	e.hosts.Store(&ips)
}

// socket reports the unspecified address as its local address, so that one mux can serve both address families.
type socket struct {
	*rtpio.Rest
	roaming roaming
	refused *guard.Counts
	unit    *fault.Unit // a panic drops one datagram
}

func (s *socket) LocalAddr() net.Addr {
	a := &net.UDPAddr{IP: net.IPv6unspecified}
	if own, ok := s.Rest.LocalAddr().(*net.UDPAddr); ok {
		a.Port = own.Port
	}
	return a
}

// ReadFromAddrPort returns the next datagram that is within the per-session address limit; see roaming.
func (s *socket) ReadFromAddrPort(b []byte) (int, netip.AddrPort, error) {
	for {
		n, from, err := s.Rest.ReadFromAddrPort(b)
		admitted := false
		if err == nil {
			_ = s.unit.Do(func() { admitted = s.roaming.admits(b[:n], from, time.Now()) })
		}
		if err != nil || admitted {
			return n, from, err
		}
		s.refused.Add(guard.Address)
	}
}

// mux exposes only one local candidate per address family to ICE. Each candidate has its own reader on the shared
// socket, so more candidates would reorder packets. Peer.complete adds the other addresses to the SDP.
type mux struct {
	*ice.UDPMuxDefault
	hosts  *hosts
	socket *socket
}

func newMux(s *socket, n hostNet) *mux {
	log := logger{log: slog.New(slog.DiscardHandler), refused: s.refused, scope: scopeMux}
	return &mux{ice.NewUDPMuxDefault(ice.UDPMuxParams{UDPConn: s, Logger: log, Net: n}), n.hosts, s}
}

// GetConn registers an ICE session and returns its connection.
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

// roamWindow is how long an address counts against a session's limit after a check from it.
const roamWindow = 10 * time.Minute

// roaming limits each ICE session to checks from maxCandidates addresses per roamWindow. pion creates a candidate for
// every address that authenticates with the session's password, keeps it until the session ends, and searches all
// candidates linearly.
type roaming struct {
	mu       sync.Mutex // guards all below
	sessions map[string]*addressWindow
}

// addressWindow holds one session's addresses in the current window and the previous one.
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

// admits reports whether to accept a datagram. It only rejects connectivity checks from a new address for a session
// that has reached its address limit.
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

// checkOf returns the local ufrag that a connectivity check is addressed to (RFC 8445 section 7.2.2). ok is false for
// other datagrams.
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

// hostNet is the restricted view of this machine's network that ICE gets. It cannot dial or listen.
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
	// maxTCP limits ICE-TCP connections, which clients behind strict firewalls use. It is ten times the number that a
	// node can serve.
	maxTCP = 4096
	// maxTCPPerIP limits the connections from one address that have not passed an ICE check yet. A check takes only one
	// round trip, but many users behind one office NAT may join meetings at the top of the hour.
	maxTCPPerIP = 512
)

// anyLocal wraps the ICE-TCP listener so that it and its connections report an unspecified local address to pion's mux.
// The mux assigns a connection to the session whose candidate matches the connection's local address. But a candidate
// has the advertised address, and behind a 1:1 NAT no connection ever arrives at that address. The username in a
// connection's first check is enough to identify the session.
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

// unspecified returns the unspecified address with the port of a. The same value works for both IP families, because
// the mux takes the family from the client's address.
func unspecified(a net.Addr) net.Addr {
	port := 0
	if t, ok := a.(*net.TCPAddr); ok {
		port = t.Port
	}
	return &net.TCPAddr{IP: net.IPv6unspecified, Port: port}
}
