package icelite

import (
	"bytes"
	"encoding/binary"
	"net"
	"net/netip"
	"sync"

	"github.com/pion/stun/v4"

	"maille/node/limits/rejection"
	"maille/relay"
	"maille/relay/fault"
)

// Config configures a Responder.
type Config struct {
	// Send sends a UDP datagram from one of the node's addresses. It must not retain b.
	Send func(b []byte, to netip.AddrPort, local netip.Addr)
	// Now returns the current time in nanoseconds.
	Now func() int64
	// AllowLoopback accepts clients that connect from a loopback address.
	AllowLoopback bool
	// Refused counts rejected datagrams. It may be nil.
	Refused *rejection.Counts
	// Faults recovers panics. It may be nil.
	Faults *fault.Monitor
}

// Responder answers connectivity checks, and passes all other datagrams to the session that their source belongs to.
type Responder struct {
	cfg  Config
	unit *fault.Unit // a panic drops one datagram

	strays strays

	mu      sync.RWMutex // guards the fields below; lock order: Session.mu, then mu
	byUfrag map[string]*Session
	byAddr  map[netip.AddrPort]*Session // the UDP addresses that have passed a check
}

func NewResponder(cfg Config) *Responder {
	return &Responder{
		cfg: cfg, unit: cfg.Faults.Unit(fault.Session, nil),
		byUfrag: make(map[string]*Session), byAddr: make(map[netip.AddrPort]*Session),
	}
}

// Len returns the number of sessions and addresses that the responder holds.
func (r *Responder) Len() int {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return len(r.byUfrag) + len(r.byAddr)
}

// Path is a route between the node and a client: the valid candidate pair of a lite agent. The zero Path leads nowhere.
type Path struct {
	Remote  netip.AddrPort
	Local   netip.Addr // the address that a UDP client sends to, if it is known
	TCP     *Conn      // nil for UDP
	Relayed bool       // through the node's own TURN server
}

// Take handles a datagram. It does not block or retain b.
func (r *Responder) Take(b []byte, on Path) {
	_ = r.unit.Do(func() {
		switch {
		case len(b) > relay.BufferSize:
			r.cfg.Refused.Add(rejection.Packet)
		case !r.take(b, on):
			r.cfg.Refused.Add(rejection.Address)
		}
	})
}

func (r *Responder) take(b []byte, on Path) (accepted bool) {
	if len(b) == 0 || b[0] > 3 || !stun.IsMessage(b) { // RFC 7983 section 7
		s := r.sessionAt(on)
		if s != nil {
			s.receive(b, on)
		} else {
			r.strays.from(on.Remote.Addr()).Store(r.cfg.Now())
		}
		return s != nil
	}
	x := exchanges.Get().(*exchange)
	defer exchanges.Put(x)
	x.request.Raw = append(x.request.Raw[:0], b...) // checking the integrity writes to the buffer
	if x.request.Decode() != nil {                  // this also drops the unauthenticated attributes that follow MESSAGE-INTEGRITY
		return false
	}
	if x.request.Type == stun.NewType(stun.MethodBinding, stun.ClassIndication) { // a keepalive (RFC 8445 section 11)
		s := r.sessionAt(on)
		if s != nil && s.keepAlive(on) {
			s.notify()
		}
		return s != nil
	}
	return x.request.Type == stun.BindingRequest && r.answer(x, on)
}

// exchange is the scratch space for one check.
type exchange struct{ request, response stun.Message }

var exchanges = sync.Pool{New: func() any { return new(exchange) }}

// answer authenticates and answers a check (RFC 8445 section 7.3). The password alone authenticates the client.
// The client's ufrag is compared only after Session.Expect, because a check may precede the client's description.
func (r *Responder) answer(x *exchange, on Path) (accepted bool) {
	in, out := &x.request, &x.response
	user, _ := in.Get(stun.AttrUsername)
	ufrag, client, ok := bytes.Cut(user, []byte(":"))
	r.mu.RLock()
	s := r.byUfrag[string(ufrag)]
	r.mu.RUnlock()
	if !ok || s == nil || !clientAddress(on.Remote.Addr(), r.cfg.AllowLoopback) {
		return false
	}
	key := s.key.Load()
	if key.ufrag != string(ufrag) || key.password.Check(in) != nil {
		return false
	}
	if want := key.client.Load(); want != nil && *want != string(client) {
		return true // from an ICE restart towards another node: ignored, but not counted as refused
	}
	conflict := in.Contains(stun.AttrICEControlled) // a lite agent cannot take the controlling role (section 6.1.1)
	c := check{id: in.TransactionID, nominates: in.Contains(stun.AttrUseCandidate)}
	if priority, _ := in.Get(stun.AttrPriority); len(priority) == 4 {
		c.priority = binary.BigEndian.Uint32(priority)
	}
	accepted, changed := s.checked(key, on, c, !conflict)
	if !accepted {
		return false
	}
	out.Reset()
	out.TransactionID, out.Type = in.TransactionID, stun.BindingSuccess
	if conflict {
		out.Type = stun.BindingError
		out.WriteHeader()
		_ = stun.CodeRoleConflict.AddTo(out)
	} else {
		out.WriteHeader()
		_ = stun.XORMappedAddress{IP: on.Remote.Addr().AsSlice(), Port: int(on.Remote.Port())}.AddTo(out)
	}
	_ = key.password.AddTo(out) // these only fail for attributes in the wrong order
	_ = stun.Fingerprint.AddTo(out)
	r.send(out.Raw, on)
	if changed { // after the response, because the client ignores DTLS until its check has succeeded
		s.notify()
	}
	return true
}

func (r *Responder) send(b []byte, on Path) {
	switch {
	case on.TCP != nil:
		_, _ = on.TCP.WriteTo(b, nil)
	case on.Remote.IsValid():
		r.cfg.Send(b, on.Remote, on.Local)
	}
}

// sessionAt returns the session for which a path has passed a check, or nil.
func (r *Responder) sessionAt(on Path) *Session {
	if on.TCP != nil {
		return on.TCP.session
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.byAddr[on.Remote]
}

// clientAddress reports whether ip is acceptable as a client's address. It excludes link-local IPv4, where cloud
// providers run their metadata service.
func clientAddress(ip netip.Addr, loopback bool) bool {
	switch ip = ip.Unmap(); {
	case ip.IsLoopback():
		return loopback
	case !ip.IsValid(), ip.IsUnspecified(), ip.IsMulticast(), net.IPv4bcast.Equal(ip.AsSlice()):
		return false
	}
	return !ip.Is4() || !ip.IsLinkLocalUnicast()
}
