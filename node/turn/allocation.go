package turn

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/pion/turn/v5"

	"maille/node/media"
	"maille/relay/leaky"
)

// maxUnbound bounds the datagrams to a client that has no channel yet: answers to connectivity
// checks and the flights of a DTLS handshake.
const maxUnbound = 64

// allocation is what a client may relay by. To pion/turn it is the socket on the relayed address.
type allocation struct {
	media.NoDeadlines
	client   *client
	username string
	unbound  chan datagram // for pion/turn to wrap, without a channel
	done     chan struct{}
	once     sync.Once

	mu       sync.Mutex // guards all below
	closed   bool
	first    *path // the way to the first address that the client sends to, until then
	paths    map[netip.AddrPort]*path
	channels map[uint16]*path
	in, out  leaky.Bucket
}

type datagram struct {
	b    []byte
	from net.Addr
}

// path is the way between a client and one of the node's media addresses.
type path struct {
	*media.RelayedPath
	peer    netip.AddrPort
	channel atomic.Uint32 // 0 for none
}

// relays makes allocations for pion/turn.
type relays struct{ *port }

var errRefused = errors.New("turn: refused")

func (relays) Validate() error { return nil }

// AllocatePacketConn is called while the client's request is handled.
func (r relays) AllocatePacketConn(o turn.AllocateListenerConfig) (net.PacketConn, net.Addr, error) {
	if o.UserID == "" { // pion looks for an even port before it allocates, and all are even
		return evenPort{}, new(net.UDPAddr), nil
	}
	s, c, six := r.server, r.handling.Load().from, o.Network == "udp6"
	if !s.has(six) {
		return nil, nil, errRefused
	}
	if !s.quota.take(o.UserID) {
		s.count.refuse(capacity)
		return nil, nil, errRefused
	}
	a := &allocation{
		client: c, username: o.UserID, unbound: make(chan datagram, maxUnbound), done: make(chan struct{}),
		paths: make(map[netip.AddrPort]*path), channels: make(map[uint16]*path),
	}
	if a.first = a.open(six); a.first == nil {
		s.quota.release(o.UserID)
		return nil, nil, errRefused
	}
	s.wg.Add(1) // pion's reader, until ReadFrom fails
	r.allocations.Add(1)
	r.mu.Lock()
	r.clients[c.at] = c
	c.relay.Store(a)
	r.mu.Unlock()
	if c.stream != nil {
		c.stream.expect(false)
		c.stream.listener.Authenticated(c.at, o.UserID)
	}
	// The client's relayed address is where the node's media sees it. Nobody else can send there.
	return a, net.UDPAddrFromAddrPort(a.first.Addr()), nil
}

// evenPort is a socket that pion closes at once.
type evenPort struct{ net.PacketConn }

func (evenPort) Close() error { return nil }

// AllocateListener and AllocateConn are for relaying TCP (RFC 6062), which browsers do not ask for.
func (relays) AllocateListener(turn.AllocateListenerConfig) (net.Listener, net.Addr, error) {
	return nil, nil, errRefused
}

func (relays) AllocateConn(turn.AllocateConnConfig) (net.Conn, error) { return nil, errRefused }

// has reports whether the media has an address of a family.
func (s *Server) has(six bool) bool {
	return slices.ContainsFunc(s.cfg.Peers(), func(p netip.AddrPort) bool { return p.Addr().Is6() == six })
}

// open makes a way to an address of a family; nil if there are too many.
func (a *allocation) open(six bool) *path {
	p := new(path)
	p.RelayedPath = a.client.port.server.cfg.Media.OpenPath(six, func(b []byte) { a.toClient(p, b) })
	if p.RelayedPath == nil {
		a.client.port.server.count.refuse(capacity)
		return nil
	}
	return p
}

// pathTo returns the way to a media address, nil if the client may not send there.
func (a *allocation) pathTo(at netip.AddrPort) *path {
	a.mu.Lock()
	defer a.mu.Unlock()
	if p := a.paths[at]; p != nil {
		return p
	}
	s := a.client.port.server
	if a.closed {
		return nil
	}
	if !s.peer(at) {
		s.count.refuse(peer)
		return nil
	}
	p := a.first
	if a.first = nil; p == nil {
		p = a.open(at.Addr().Is6())
	}
	if p != nil {
		p.peer = at
		a.paths[at] = p
	}
	return p
}

func (a *allocation) bind(at netip.AddrPort, number uint16, open bool) {
	p := a.pathTo(at)
	if p == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if open {
		a.channels[number] = p
		p.channel.Store(uint32(number))
	} else {
		delete(a.channels, number)
		p.channel.Store(0)
	}
}

func (a *allocation) fromClient(channel uint16, b []byte, at int64) {
	a.mu.Lock()
	p := a.channels[channel]
	a.mu.Unlock()
	if p != nil {
		a.deliver(p, b, at)
	}
}

func (a *allocation) deliver(p *path, b []byte, at int64) {
	s := a.client.port.server
	a.mu.Lock()
	fits := a.in.Take(float64(len(b)), at, sendRate, sendRate)
	a.mu.Unlock()
	if !fits {
		s.count.refuse(rate)
		return
	}
	s.count.in.Add(uint64(len(b)))
	p.Take(b, at)
}

func (a *allocation) toClient(p *path, b []byte) {
	s := a.client.port.server
	a.mu.Lock()
	fits := a.out.Take(float64(len(b)), now(), receiveRate, receiveRate)
	a.mu.Unlock()
	if !fits {
		s.count.refuse(rate)
		return
	}
	s.count.out.Add(uint64(len(b)))
	if channel := p.channel.Load(); channel != 0 {
		a.client.write(uint16(channel), b)
		return
	}
	select {
	case a.unbound <- datagram{append([]byte(nil), b...), net.UDPAddrFromAddrPort(p.peer)}:
	default:
		s.count.refuse(backlog)
	}
}

// WriteTo takes a datagram of the client's that came without a channel.
func (a *allocation) WriteTo(b []byte, to net.Addr) (int, error) {
	if p := a.pathTo(addrPort(to)); p != nil {
		a.deliver(p, b, now())
	}
	return len(b), nil
}

// ReadFrom returns the next datagram for the client that has no channel. When it fails, pion/turn
// forgets the allocation.
func (a *allocation) ReadFrom(b []byte) (int, net.Addr, error) {
	select {
	case d := <-a.unbound:
		return copy(b, d.b), d.from, nil
	case <-a.done:
		a.client.port.server.wg.Done()
		return 0, nil, net.ErrClosed
	}
}

func (a *allocation) Close() error {
	a.once.Do(func() {
		c := a.client
		a.mu.Lock()
		a.closed = true
		for _, p := range a.paths {
			p.Close()
		}
		if a.first != nil {
			a.first.Close()
		}
		clear(a.channels)
		a.mu.Unlock()
		c.port.mu.Lock()
		last := c.relay.CompareAndSwap(a, nil) // else the client has a new one
		if last && c.stream == nil {
			delete(c.port.clients, c.at)
		}
		c.port.mu.Unlock()
		if last && c.stream != nil {
			c.stream.expect(true)
		}
		c.port.allocations.Add(-1)
		c.port.server.quota.release(a.username)
		close(a.done) // last, as the server may have ended then
	})
	return nil
}

// LocalAddr is for the logs of pion/turn.
func (a *allocation) LocalAddr() net.Addr { return a.client.port.local }
