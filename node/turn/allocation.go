package turn

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/pion/turn/v5"

	media "maille/node/rtc/rtpio"
	"maille/relay/leaky"
)

// maxUnbound limits the datagrams queued for a client that has not bound a channel yet. These are responses to
// connectivity checks and DTLS handshake flights.
const maxUnbound = 64

// allocation is a client's TURN allocation. pion/turn sees it as the socket on the relayed address.
type allocation struct {
	media.NoDeadlines
	client   *client
	username string
	unbound  chan datagram // datagrams without a channel, for pion/turn to wrap in Data indications
	done     chan struct{}
	once     sync.Once
	usedAt   atomic.Int64 // when it was created, or the client last sent a datagram through it

	mu       sync.Mutex // guards the fields below
	closed   bool
	first    *path // opened in advance for the first peer that the client sends to; nil once used
	paths    map[netip.AddrPort]*path
	channels map[uint16]*path
	in, out  leaky.Bucket
}

type datagram struct {
	b    []byte
	from net.Addr
}

// destination receives a client's datagrams. It is a *media.RelayedPath or a remotePort.
type destination interface {
	Take(b []byte, at int64)
	Close()
}

// path connects a client to one media address.
type path struct {
	destination
	source  netip.AddrPort // the client's address for this node's media server
	peer    netip.AddrPort
	channel atomic.Uint32 // channel number, 0 if none is bound
}

// relays is the relay address generator that creates allocations for pion/turn.
type relays struct{ *port }

var errRefused = errors.New("turn: refused")

func (relays) Validate() error { return nil }

// AllocatePacketConn is called by pion/turn while it handles the client's Allocate request.
func (r relays) AllocatePacketConn(o turn.AllocateListenerConfig) (conn net.PacketConn, addr net.Addr, err error) {
	if failed := r.sender().unit.Do(func() { conn, addr, err = r.allocate(o) }); failed != nil {
		return nil, nil, failed
	}
	return conn, addr, err
}

func (r relays) allocate(o turn.AllocateListenerConfig) (net.PacketConn, net.Addr, error) {
	if o.UserID == "" { // pion is probing for an even port before it allocates; all our ports are even
		return evenPort{}, new(net.UDPAddr), nil
	}
	s, c, ipv6 := r.server, r.sender(), o.Network == "udp6"
	if !s.hasFamily(ipv6) {
		return nil, nil, errRefused
	}
	a := &allocation{
		client: c, username: o.UserID, unbound: make(chan datagram, maxUnbound), done: make(chan struct{}),
		paths: make(map[netip.AddrPort]*path), channels: make(map[uint16]*path),
	}
	a.usedAt.Store(now())
	if ok, full := s.quota.take(a); full {
		s.count.fail()
		return nil, nil, errRefused
	} else if !ok {
		s.count.refuse(capacity)
		return nil, nil, errRefused
	}
	first := a.open(ipv6)
	if a.first = first; first == nil {
		s.quota.release(a)
		return nil, nil, errRefused
	}
	if !r.establish(a) {
		first.Close()
		s.quota.release(a)
		return nil, nil, errRefused
	}
	if c.stream != nil {
		c.stream.authenticated(participantOf(o.UserID))
	}
	// The media server sees the relayed address as the client's source address. No other host can send to that address.
	return a, net.UDPAddrFromAddrPort(first.source), nil
}

// establish gives an allocation to its client. From then on, any goroutine may close it. It returns false if the client's
// connection has closed while its request was queued.
func (p *port) establish(a *allocation) bool {
	c := a.client
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.stream != nil {
		if p.clients[c.addr] != c {
			return false
		}
		c.stream.awaitAllocation(false)
	}
	p.server.wg.Add(1) // for pion's reader goroutine; released when ReadFrom fails
	p.allocations.Add(1)
	p.clients[c.addr] = c
	c.relay.Store(a)
	return true
}

// evenPort is a dummy socket for pion's even-port probe. pion closes it immediately.
type evenPort struct{ net.PacketConn }

func (evenPort) Close() error { return nil }

// AllocateListener and AllocateConn are for TCP relaying (RFC 6062), which browsers do not use.
func (relays) AllocateListener(turn.AllocateListenerConfig) (net.Listener, net.Addr, error) {
	return nil, nil, errRefused
}

func (relays) AllocateConn(turn.AllocateConnConfig) (net.Conn, error) { return nil, errRefused }

// hasFamily reports whether the node has a media address in the given address family.
func (s *Server) hasFamily(ipv6 bool) bool {
	return slices.ContainsFunc(s.cfg.Peers(), func(p netip.AddrPort) bool { return p.Addr().Is6() == ipv6 })
}

// open opens a path for the given address family. It returns nil if too many paths are open.
func (a *allocation) open(ipv6 bool) *path {
	p := new(path)
	local := a.client.port.server.cfg.Media.OpenPath(a.client.remote, ipv6, func(b []byte) { a.toClient(p, b) })
	if local == nil {
		a.client.port.server.count.fail()
		return nil
	}
	p.destination, p.source = local, local.Addr()
	return p
}

// pathTo returns the path to a media address, or nil if the client may not send to it.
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
	var p *path
	switch own := s.isPeer(at); {
	case own && a.first != nil:
		p, a.first = a.first, nil
	case own:
		p = a.open(at.Addr().Is6())
	case slices.Contains(s.cfg.Siblings(), at):
		p = a.openRemote(at)
	default:
		s.count.refuse(peer)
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
	a.usedAt.Store(at)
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

// WriteTo handles a datagram that the client sent in a Send indication rather than on a channel.
func (a *allocation) WriteTo(b []byte, to net.Addr) (int, error) {
	a.client.do(func() {
		if p := a.pathTo(addrPort(to)); p != nil {
			a.deliver(p, b, now())
		}
	})
	return len(b), nil
}

// ReadFrom returns the next datagram for the client that cannot be sent on a channel. When it returns an error,
// pion/turn deletes the allocation.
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
		last := c.relay.CompareAndSwap(a, nil) // false if the client already has a newer allocation
		if last && c.stream == nil {
			delete(c.port.clients, c.addr)
		}
		c.port.mu.Unlock()
		if last && c.stream != nil {
			c.stream.awaitAllocation(true)
		}
		c.port.allocations.Add(-1)
		c.port.server.quota.release(a)
		close(a.done) // must come last, because it lets Server.Close return
	})
	return nil
}

// LocalAddr is used only for pion/turn's logs.
func (a *allocation) LocalAddr() net.Addr { return a.client.port.local }
