package icelite

import (
	"crypto/rand"
	"math"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/stun/v4"

	"maille/relay/fault"
)

const (
	// DisconnectedTimeout corresponds to two missed consent checks. Browsers send one at least every 5 s (RFC 7675).
	DisconnectedTimeout = 10 * time.Second
	// FailedTimeout is how long a client may stay disconnected before its session fails.
	FailedTimeout = 5 * time.Second

	// maxAddresses limits the UDP addresses from which a session accepts checks per addressWindow. A browser with ten
	// addresses has thirty candidates.
	maxAddresses  = 64
	addressWindow = 10 * time.Minute

	// ufragSize is the length of a username fragment in characters. Its 80 random bits make it unique within the node.
	ufragSize = 16
)

// State is the state of a Session.
type State uint8

const (
	// Checking means that no check has arrived with the current credentials.
	Checking State = iota
	Connected
	// Disconnected means that nothing has arrived from the client for DisconnectedTimeout.
	Disconnected
	// Failed means that consent has expired. The session neither sends nor answers until Restart.
	Failed
)

// Status is a snapshot of a Session.
type Status struct {
	State State
	// Path is the selected path (see selector). There is one from the first check on, because not waiting for a
	// nomination saves a round trip (RFC 8445 section 12.1).
	Path Path
	// Nominated is set once the client has nominated any path with the current credentials.
	Nominated bool
}

// Handler receives a session's events. Its methods are called with no lock held, possibly concurrently, and must not
// block.
type Handler interface {
	// Receive delivers a datagram other than STUN from a path that has passed a check. It must not retain b.
	Receive(b []byte, on Path)
	// Changed reports that the Status has changed.
	Changed()
}

// Session is the ICE state of one peer connection.
type Session struct {
	responder *Responder
	handler   Handler
	unit      *fault.Unit
	key       atomic.Pointer[credentials] // written with mu held

	mu     sync.Mutex // guards the fields below
	status Status
	paths  selector
	closed bool  // Close was called
	heard  int64 // when the client last gave consent, or when checking started
	conns  []*Conn
	// recent and older are the UDP addresses that passed a check in the current addressWindow and in the previous one.
	recent, older []netip.AddrPort
	windowStart   int64
}

type credentials struct {
	ufrag    string
	password stun.MessageIntegrity
	// client is the client's username fragment, or nil to accept any. See Session.Expect.
	client atomic.Pointer[string]
}

// NewSession returns a session that already answers checks. The handler runs under unit.
func (r *Responder) NewSession(h Handler, unit *fault.Unit) *Session {
	s := &Session{responder: r, handler: h, unit: unit}
	s.key.Store(new(credentials))
	s.Restart()
	return s
}

// Credentials returns the username fragment and the password for the node's description.
func (s *Session) Credentials() (ufrag, password string) {
	key := s.key.Load()
	return key.ufrag, string(key.password)
}

// Expect ignores checks with any other client username fragment, until Restart.
func (s *Session) Expect(clientUfrag string) { s.key.Load().client.Store(&clientUfrag) }

// Status returns the current status.
func (s *Session) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}

// Restart replaces the credentials and closes the TCP connections. A selected UDP path stays in use until a check
// arrives with the new credentials (RFC 8445 section 9).
func (s *Session) Restart() {
	r, key := s.responder, &credentials{ufrag: rand.Text()[:ufragSize], password: stun.MessageIntegrity(rand.Text())}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	now := r.cfg.Now()
	s.revoke()
	s.startWindow(now)
	s.status.State, s.status.Nominated, s.paths, s.heard = Checking, false, selector{}, now
	s.key.Store(key)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.byUfrag[key.ufrag] = s
}

// Close ends the session. Its TCP connections first send what has been written to them.
func (s *Session) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.fail()
}

// Write sends a datagram on the selected path. Without one, the datagram is lost.
func (s *Session) Write(b []byte) { s.responder.send(b, s.Status().Path) }

// Used reports that a packet which arrived at the given time is authentic and not a replay. It renews the client's
// consent, and can select the packet's path. Some clients depend on this: ffmpeg 8.0 sends no checks once it is
// connected, and older versions of GStreamer send one every 25 s.
func (s *Session) Used(on Path, at int64) {
	if s.used(on, at) {
		s.notify()
	}
}

func (s *Session) used(on Path, at int64) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.established() || !s.owns(on) {
		return false
	}
	s.paths.used(on, at)
	return s.renew(at)
}

// keepAlive handles a binding indication. It is not authenticated, so it only counts on the selected path.
func (s *Session) keepAlive(on Path) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.established() && s.status.Path == on && s.renew(s.responder.cfg.Now())
}

// established reports whether the current credentials have passed a check and are still valid. The caller holds mu.
func (s *Session) established() bool {
	return s.status.State == Connected || s.status.State == Disconnected
}

// owns reports whether the client's end of a path has passed a check. The caller holds mu.
func (s *Session) owns(on Path) bool {
	if on.TCP != nil {
		return slices.Contains(s.conns, on.TCP)
	}
	return on == s.status.Path || slices.Contains(s.recent, on.Remote) || slices.Contains(s.older, on.Remote)
}

// renew renews the client's consent, and applies the selector's choice. The caller holds mu.
func (s *Session) renew(now int64) (changed bool) {
	changed = s.status.State != Connected
	s.status.State, s.heard = Connected, max(s.heard, now)
	if p := s.paths.selected; p != nil && p.Path != s.status.Path {
		s.status.Path, changed = p.Path, true
	}
	return changed
}

// Heard returns when the client last gave consent, by a check or by authentic traffic.
func (s *Session) Heard() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.heard
}

// Start starts the timeouts once the client has described its side, and returns when to call Expire.
func (s *Session) Start() (next int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heard = s.responder.cfg.Now()
	return s.heard + int64(DisconnectedTimeout)
}

// Expire applies the timeouts, and returns when it must be called again. It must also be called after Restart.
func (s *Session) Expire(now int64) (next int64) {
	s.mu.Lock()
	before := s.status.State
	disconnects := s.heard + int64(DisconnectedTimeout)
	fails := disconnects + int64(FailedTimeout)
	switch {
	case before == Failed || now >= fails:
		s.fail()
		next = math.MaxInt64
	case now < disconnects:
		next = disconnects
	case before == Connected:
		s.status.State, next = Disconnected, fails
	default:
		next = fails
	}
	changed := s.status.State != before
	s.mu.Unlock()
	if changed {
		s.notify()
	}
	return next
}

func (s *Session) notify() { _ = s.unit.Do(s.handler.Changed) }

// checked records a check that was authenticated with key, and reports whether to answer it. The path can only be
// selected if it is usable.
func (s *Session) checked(key *credentials, on Path, c check, usable bool) (accepted, changed bool) {
	now := s.responder.cfg.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if key != s.key.Load() || s.status.State == Failed || !s.admit(on, now) {
		return false, false
	}
	before := s.status
	if usable {
		s.paths.checked(on, c, now)
		s.status.Nominated = s.status.Nominated || c.nominates
		s.renew(now)
	}
	return true, s.status != before
}

// receive handles a datagram other than STUN.
func (s *Session) receive(b []byte, on Path) {
	_ = s.unit.Do(func() { s.handler.Receive(b, on) })
}

// admit adds a path to the session, unless that would exceed a limit. The caller holds mu.
func (s *Session) admit(on Path, now int64) bool {
	if c := on.TCP; c != nil {
		if c.session == nil {
			c.session, s.conns = s, append(s.conns, c)
		}
		return slices.Contains(s.conns, c)
	}
	if now-s.windowStart > int64(addressWindow) {
		s.startWindow(now)
	}
	switch {
	case slices.Contains(s.recent, on.Remote):
	case len(s.recent) < maxAddresses:
		s.recent = append(s.recent, on.Remote)
	case !slices.Contains(s.older, on.Remote):
		return false
	}
	if r := s.responder; r.sessionAt(on) != s {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.byAddr[on.Remote] = s
	}
	return true
}

// startWindow forgets the addresses that passed no check in the addressWindow that ends. The caller holds mu.
func (s *Session) startWindow(now int64) {
	r := s.responder
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range s.older {
		if r.byAddr[a] == s && !slices.Contains(s.recent, a) {
			delete(r.byAddr, a)
		}
	}
	s.older, s.recent, s.windowStart = s.recent, nil, now
}

// revoke invalidates the credentials, and closes the TCP connections that they authenticated. The caller holds mu.
func (s *Session) revoke() {
	for _, c := range s.conns {
		c.shutdown()
	}
	s.conns = nil
	r := s.responder
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.byUfrag, s.key.Load().ufrag)
}

// fail releases all paths. The caller holds mu.
func (s *Session) fail() {
	s.revoke()
	s.startWindow(0)
	s.startWindow(0)
	s.status, s.paths = Status{State: Failed}, selector{}
}

// lost removes a TCP connection that has closed. If it was selected, the next path to be heard from replaces it.
func (s *Session) lost(c *Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns = slices.DeleteFunc(s.conns, func(o *Conn) bool { return o == c })
	s.paths.closed(c)
}
