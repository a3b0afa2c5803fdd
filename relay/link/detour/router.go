package detour

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"maille/relay"
	"maille/relay/link/quicio"
)

// unlinkedInterval is how often the route to a peer is checked while it answers pings but has no session.
const unlinkedInterval = int64(time.Second)

// Config configures a Router.
type Config struct {
	Self   string
	Socket *quicio.Socket
	// ListenAnyPort opens a socket for the routes with OtherPort. It may be nil.
	ListenAnyPort func() (net.PacketConn, error)
	// Changed is called after the route to a peer has changed. If restart is set, the route takes effect only when the
	// session has ended; see Admit.
	Changed func(peer string, to State, restart bool)
}

// Router holds the routes from this node to its peers. It is safe for concurrent use.
type Router struct {
	cfg       Config
	fromSelf  []byte
	table     atomic.Pointer[table]
	forwarded atomic.Uint64
	budget    budget
	wakeup    chan struct{} // capacity 1

	mu     sync.Mutex // guards the fields below
	region string
	peers  map[string]*peer
	spare  *spare // nil while it is closed
}

type peer struct {
	selector
	Node
	rate       float64  // the demand on the link, in bytes per second
	options    []option // as of the last pings
	advertised netip.AddrPort
	session    netip.AddrPort // invalid without a session; differs from advertised behind NAT
	// carried limits the current session, and wanted also includes the limits that Admit has refused.
	carried, wanted regionLimits
	// detoured is set by the packet path when the peer has sent over a detour.
	detoured atomic.Bool
}

// addr returns the address by which QUIC knows the peer.
func (p *peer) addr() netip.AddrPort { return cmp.Or(p.session, p.advertised) }

// New returns a Router, and makes cfg.Socket use it.
func New(cfg Config) *Router {
	r := &Router{
		cfg: cfg, fromSelf: header(typeFrom, idOf(cfg.Self)), wakeup: make(chan struct{}, 1),
		peers: make(map[string]*peer),
	}
	r.publish()
	cfg.Socket.SetRouter(r)
	return r
}

// peer returns the state of a peer, which it creates if necessary. The caller holds mu.
func (r *Router) peer(name string) *peer {
	if r.peers[name] == nil {
		r.peers[name] = &peer{selector: newSelector()}
	}
	return r.peers[name]
}

func (r *Router) wake() {
	select {
	case r.wakeup <- struct{}{}:
	default:
	}
}

// change modifies a peer. The table is only rebuilt if edit reports a difference.
func (r *Router) change(name string, edit func(p *peer) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if edit(r.peer(name)) {
		r.publish()
		r.wake()
	}
}

func replace[T comparable](field *T, value T) (changed bool) {
	changed, *field = *field != value, value
	return changed
}

// SetAddr sets the address that a peer advertises.
func (r *Router) SetAddr(name string, addr netip.AddrPort) {
	r.change(name, func(p *peer) bool { return replace(&p.advertised, addr) })
}

// Describe gives the region and the load of a peer, or of this node.
func (r *Router) Describe(name string, node Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if name == r.cfg.Self {
		r.region = node.Region
		r.budget.rate.Store(int64(node.Spare))
		return
	}
	p := r.peer(name)
	moved := p.Region != node.Region
	p.Node = node
	if moved {
		r.publish()
	}
}

// Linked records that a peer's session is working, with its remote address and its round-trip time. It reports whether
// the peer has sent over a detour since the last call.
func (r *Router) Linked(name string, addr netip.AddrPort, rtt time.Duration) (detoured bool) {
	r.change(name, func(p *peer) bool {
		p.rtt, p.silentSince = int64(rtt), never
		// Replies that take a detour hide half of the direct route's loss from the session.
		detoured = p.detoured.Swap(false)
		if detoured && p.Direct() {
			p.compareLoss(relay.Now())
			r.wake()
		}
		return replace(&p.session, addr)
	})
	return detoured
}

// Traffic is what a session has observed of its own packets. Rates are in bytes per second.
type Traffic struct {
	Demand float64
	// Limit is the rate that the route carries, if that has been too little for some time, and otherwise 0.
	Limit float64
	// LosesLarge is set if messages or many large datagrams are lost. LargeLoss is the fraction of the latter.
	LosesLarge bool
	LargeLoss  float64
}

// Observe must be called several times a second while a peer has a session.
func (r *Router) Observe(name string, t Traffic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p, now := r.peer(name), relay.Now()
	p.rate = t.Demand
	if t.LosesLarge {
		p.checkLarge(t.LargeLoss, now)
		r.wake()
	}
	if t.Limit > 0 {
		p.noteCongestion(p.current(p.options).site, t.Limit, now)
		r.wake()
	}
}

// Unlinked records that a session has ended, and sends no more packets.
func (r *Router) Unlinked(name string) {
	r.change(name, func(p *peer) bool {
		p.session, p.carried = netip.AddrPort{}, nil
		return true
	})
}

// Forget stops looking for a route to a peer.
func (r *Router) Forget(name string) {
	r.change(name, func(p *peer) bool {
		p.advertised, p.Region = netip.AddrPort{}, "" // step removes the peer when its session has ended
		return true
	})
}

// Suspect reports that a peer has not answered in time.
func (r *Router) Suspect(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.peer(name).suspect(relay.Now()) {
		r.wake()
	}
}

// Lossy reports that many packets to a peer are lost.
func (r *Router) Lossy(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.peer(name).compareLoss(relay.Now())
	r.wake()
}

// State returns the route to a peer.
func (r *Router) State(name string) State {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.peers[name]; p != nil {
		return p.State
	}
	return State{}
}

// Answered reports whether a peer has answered, on any route, a ping that was sent after the given time.
func (r *Router) Answered(name string, since int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peers[name]
	return p != nil && p.answeredSince(since)
}

// Run sends pings and changes routes until ctx is done.
func (r *Router) Run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			r.mu.Lock()
			old := r.spare
			r.spare = nil
			r.publish()
			r.mu.Unlock()
			old.close()
			return
		case <-timer.C:
		case <-r.wakeup:
		}
		now := relay.Now()
		actions, next := r.step(now)
		for _, act := range actions {
			act()
		}
		timer.Reset(time.Duration(min(next-now, int64(time.Hour))))
	}
}

// step returns what must be done without the lock, and when to call it again.
func (r *Router) step(now int64) (actions []func(), next int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next = relay.Never
	if old := r.retireSpare(now); old != nil {
		actions = append(actions, old.close)
	}
	for name, p := range r.peers {
		switch {
		case p.session.IsValid():
		case p.advertised.IsValid() && now-p.lastPing >= unlinkedInterval:
			p.suspect(now) // the dial may need another route
			if p.answeredSince(now - 2*unlinkedInterval) {
				p.checkLarge(0, now) // a handshake needs large packets
			}
		case p.advertised.IsValid():
			next = min(next, p.lastPing+unlinkedInterval)
		case p.Region == "":
			delete(r.peers, name)
			continue
		default:
			p.selector = newSelector()
		}
		if p.idle(now) {
			continue
		}
		if now >= p.nextPing(now) {
			p.options = r.options(name, now)
		}
		before := p.Route
		p.decide(now, r.cfg.Socket.ReadUpTo(now), p.options)
		if p.Route != before {
			r.publish()
			state, restart := p.State, r.mustRestart(p)
			actions = append(actions, func() { r.cfg.Changed(name, state, restart) })
		}
		for _, kind := range p.due(now, p.options) {
			actions = append(actions, r.ping(name, kind, now))
		}
		next = min(next, p.nextPing(now))
	}
	if r.spare != nil {
		next = min(next, now+spareLife)
	}
	return actions, next
}

// ping records a ping, and returns the function that sends it. The caller holds mu.
func (r *Router) ping(name string, kind probe, now int64) (send func()) {
	if kind.OtherPort {
		r.openSpare(now)
	}
	nonce, hop := rand.Uint64(), r.hop(name, kind.Route)
	r.peers[name].history(kind.Route, kind.size).add(nonce, now)
	return func() {
		if hop != nil {
			hop.Socket.Send(hop.Header, ping(nonce, kind.size), hop.To)
		}
	}
}
