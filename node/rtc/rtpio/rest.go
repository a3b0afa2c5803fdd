package rtpio

import (
	"net"
	"net/netip"
	"sync"
	"time"

	"maille/node/guard"
	"maille/relay"
	"maille/relay/udp"
)

// restQueueSize is the number of datagrams that may be queued for ICE and DTLS, enough for a hundred clients joining
// simultaneously with all their candidates.
const restQueueSize = 1024

// Rest is pion's view of the node's sockets: a net.PacketConn that delivers all non-media datagrams, and media that
// cannot be matched to a client.
type Rest struct {
	NoDeadlines
	server *Server
	queue  chan *datagram
	free   sync.Pool
	ended  chan struct{}
	local  net.Addr

	// wildcard is set if the sockets are bound to the unspecified address. A reply must then be sent from the address
	// that the client sent to, or the client drops it.
	wildcard   bool
	mu         sync.Mutex // guards localAddrs and oldLocalAddrs
	localAddrs map[netip.AddrPort]netip.Addr
	// oldLocalAddrs is the previous generation of localAddrs, saved when that map last filled up.
	oldLocalAddrs map[netip.AddrPort]netip.Addr
}

// maxLocalAddrs limits the size of Rest.localAddrs.
const maxLocalAddrs = 4096

type datagram struct {
	b    [relay.BufferSize]byte
	n    int
	from netip.AddrPort
}

func newRest(s *Server) *Rest {
	r := &Rest{server: s, queue: make(chan *datagram, restQueueSize), ended: make(chan struct{}), local: s.port.LocalAddr()}
	r.free.New = func() any { return new(datagram) }
	if a, ok := r.local.(*net.UDPAddr); ok {
		r.wildcard = a.IP.IsUnspecified() || len(a.IP) == 0
	}
	r.localAddrs = make(map[netip.AddrPort]netip.Addr)
	return r
}

// put queues a datagram from a reader. If the queue is full the datagram is dropped, as if it had been lost in the
// network.
func (r *Rest) put(in *udp.Datagram) {
	if len(in.B) > relay.BufferSize {
		r.server.refused.Add(guard.Packet)
		return
	}
	if r.wildcard && in.To.IsValid() {
		r.setLocalAddr(in.From, in.To)
	}
	d := r.free.Get().(*datagram)
	d.n, d.from = copy(d.b[:], in.B), in.From
	select {
	case r.queue <- d:
	default:
		r.free.Put(d)
		r.server.refused.Add(guard.Address)
	}
}

// setLocalAddr records which local address a client sends to.
func (r *Rest) setLocalAddr(client netip.AddrPort, local netip.Addr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.localAddrs[client] == local {
		return
	}
	if len(r.localAddrs) >= maxLocalAddrs {
		r.oldLocalAddrs, r.localAddrs = r.localAddrs, make(map[netip.AddrPort]netip.Addr)
	}
	r.localAddrs[client] = local
}

// localAddrFor returns the local address that a client sends to, or the zero Addr if any source address will do.
func (r *Rest) localAddrFor(client netip.AddrPort) netip.Addr {
	if !r.wildcard {
		return netip.Addr{}
	}
	return r.lookupLocalAddr(client)
}

// mediaFrom is like localAddrFor, but returns the zero Addr if the kernel would choose that address anyway, because an
// explicit source address costs a lookup for every packet.
func (r *Rest) mediaFrom(client netip.AddrPort) netip.Addr {
	local := r.localAddrFor(client)
	if !local.IsValid() {
		return local
	}
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(client)) // does not send any packet
	if err != nil {
		return local
	}
	defer func() { _ = c.Close() }()
	if a, ok := c.LocalAddr().(*net.UDPAddr); ok && a.AddrPort().Addr().Unmap() == local {
		return netip.Addr{}
	}
	return local
}

func (r *Rest) lookupLocalAddr(client netip.AddrPort) netip.Addr {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a, ok := r.localAddrs[client]; ok {
		return a
	}
	return r.oldLocalAddrs[client]
}

// ReadFromAddrPort blocks until the next datagram arrives.
func (r *Rest) ReadFromAddrPort(b []byte) (int, netip.AddrPort, error) {
	select {
	case d := <-r.queue:
		n, from := copy(b, d.b[:d.n]), d.from
		r.free.Put(d)
		return n, from, nil
	case <-r.ended:
		return 0, netip.AddrPort{}, net.ErrClosed
	}
}

// WriteToAddrPort sends a datagram immediately, without batching.
func (r *Rest) WriteToAddrPort(b []byte, to netip.AddrPort) (int, error) {
	to = netip.AddrPortFrom(to.Addr().Unmap(), to.Port())
	if path, relayed := r.server.pathTo(to); relayed {
		return path.WriteTo(b, nil)
	}
	r.server.shardOf(to).sender.queue.Write([]udp.Message{{B: b, Size: len(b), To: to, From: r.localAddrFor(to)}})
	return len(b), nil
}

// ReadFrom is like ReadFromAddrPort but returns a net.Addr.
func (r *Rest) ReadFrom(b []byte) (int, net.Addr, error) {
	n, from, err := r.ReadFromAddrPort(b)
	if err != nil {
		return n, nil, err
	}
	return n, net.UDPAddrFromAddrPort(from), nil
}

// WriteTo is like WriteToAddrPort but takes a net.Addr.
func (r *Rest) WriteTo(b []byte, to net.Addr) (int, error) {
	a, ok := to.(*net.UDPAddr)
	if !ok {
		return 0, net.InvalidAddrError("not a UDP address")
	}
	return r.WriteToAddrPort(b, a.AddrPort())
}

// LocalAddr returns the address that the sockets are bound to.
func (r *Rest) LocalAddr() net.Addr { return r.local }

// Close does nothing, because the server owns the sockets.
func (r *Rest) Close() error { return nil }

// NoDeadlines provides no-op deadline methods for in-memory connections that never use deadlines.
type NoDeadlines struct{}

func (NoDeadlines) SetDeadline(time.Time) error      { return nil }
func (NoDeadlines) SetReadDeadline(time.Time) error  { return nil }
func (NoDeadlines) SetWriteDeadline(time.Time) error { return nil }
