package detour

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/relay"
	"maille/relay/link/quicio"
)

const (
	// At most maxTransits nodes are tried at a time, nearest first. While none of them works, the next ones are tried
	// every transitTurn.
	maxTransits = 3
	transitTurn = int64(2 * time.Second)
	// unlinkedInterval is how often the route to a peer is checked while it answers pings but has no session.
	unlinkedInterval = int64(time.Second)
)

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
	wakeup    chan struct{} // capacity 1

	mu    sync.Mutex // guards the fields below
	peers map[string]*peer
	spare *spare // nil while it is closed
}

type peer struct {
	selector
	region     string
	advertised netip.AddrPort
	session    netip.AddrPort // invalid without a session; differs from advertised behind NAT
	// carried limits the current session, and wanted also includes the limits that Admit has refused.
	carried, wanted regionLimit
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

// SetRegion sets a peer's region.
func (r *Router) SetRegion(name, region string) {
	r.change(name, func(p *peer) bool { return replace(&p.region, region) })
}

// Linked records that a peer's session is working, with its remote address and its round-trip time.
func (r *Router) Linked(name string, addr netip.AddrPort, rtt time.Duration) {
	r.change(name, func(p *peer) bool {
		p.rtt, p.silentSince = int64(rtt), never
		// Replies that take a detour hide half of the direct route's loss from the session.
		detoured := p.detoured.Swap(false)
		if detoured && p.Direct() {
			p.compareLoss(relay.Now())
			r.wake()
		}
		return replace(&p.session, addr)
	})
}

// Unlinked records that a session has ended, and sends no more packets.
func (r *Router) Unlinked(name string) {
	r.change(name, func(p *peer) bool {
		if p.Direct() {
			p.wanted = regionLimit{}
		}
		p.session, p.carried = netip.AddrPort{}, regionLimit{}
		return true
	})
}

// Forget stops looking for a route to a peer.
func (r *Router) Forget(name string) {
	r.change(name, func(p *peer) bool {
		p.advertised, p.region = netip.AddrPort{}, "" // step removes the peer when its session has ended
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
		case p.advertised.IsValid():
			next = min(next, p.lastPing+unlinkedInterval)
		case p.region == "":
			delete(r.peers, name)
			continue
		default:
			p.selector = newSelector()
		}
		if p.idle(now) {
			continue
		}
		before, options := p.Route, r.options(name, now)
		p.decide(now, r.cfg.Socket.ReadUpTo(now), options)
		if p.Route != before {
			r.publish()
			state, restart := p.State, r.mustRestart(p)
			actions = append(actions, func() { r.cfg.Changed(name, state, restart) })
		}
		routes, due := p.due(now, options)
		for _, route := range routes {
			actions = append(actions, r.ping(name, route, now))
		}
		next = min(next, due)
	}
	if r.spare != nil {
		next = min(next, now+spareLife)
	}
	return actions, next
}

// ping records a ping, and returns the function that sends it. The caller holds mu.
func (r *Router) ping(name string, route Route, now int64) (send func()) {
	if route.OtherPort {
		r.openSpare(now)
	}
	nonce, hop := rand.Uint64(), r.hop(name, route)
	r.peers[name].history(route).add(nonce, now)
	return func() {
		if hop != nil {
			hop.Socket.Send(hop.Header, ping(nonce), hop.To)
		}
	}
}

// mustRestart reports whether a session has carried data that must not take the peer's route. The caller holds mu.
func (r *Router) mustRestart(p *peer) bool {
	return p.Via != "" && !p.carried.allows(r.regionOf(p.Via))
}

// options returns the routes to try, in order of preference. The caller holds mu.
func (r *Router) options(name string, now int64) []option {
	p, out := r.peers[name], []option{{}}
	if r.cfg.ListenAnyPort != nil {
		out = append(out, option{Route: Route{OtherPort: true}})
	}
	var transits []option
	for via, t := range r.peers {
		if via == p.Via || via != name && t.session.IsValid() && t.Direct() {
			transits = append(transits, option{Route{Via: via}, p.cost(t.region)})
		} else {
			delete(p.histories, Route{Via: via})
		}
	}
	slices.SortFunc(transits, func(a, b option) int {
		return cmp.Or(a.cost-b.cost, cmp.Compare(r.peers[a.Via].rtt, r.peers[b.Via].rtt), cmp.Compare(a.Via, b.Via))
	})
	first := 0
	if p.silentSince != never && len(transits) > maxTransits {
		first = int((now-p.silentSince)/transitTurn) * maxTransits % len(transits)
	}
	for i, o := range transits {
		if o.Via == p.Via || (i-first+len(transits))%len(transits) < maxTransits {
			out = append(out, o)
		}
	}
	return out
}
