package udp

import (
	"encoding/binary"
	"math"
	"net"
	"net/netip"
)

// Forever is the deadline of a wait that only a datagram or Wake ends.
const Forever = math.MaxInt64

// Port spreads the datagrams of one address over several queues, each of which is served by one event loop. A sender's
// datagrams arrive at queue Slot(sender, len(Queues)) % n, in order, where n was passed to Steer.
type Port struct {
	Queues    []Queue
	steer     func(n int)
	close     func() error
	local     net.Addr
	unsent    *unsent
	fallbacks *fallbacks
}

// Queue is an event loop's part of a Port. Only that loop may call Poll and Wait.
type Queue interface {
	// Poll returns up to len(in) datagrams without waiting. more is false if the queue is probably empty now. The
	// datagrams are valid until the next call, for as long as the caller keeps the queue.
	Poll(in []Datagram) (n int, more bool, err error)
	// Wait waits until the given time or a call to Wake and, if arrivals is set, until a datagram can be polled. It may
	// return early. Without arrivals, datagrams wake no thread. It returns an error once the port is closed.
	Wait(until int64, arrivals bool) error
	// Wake ends the current Wait, or else the next one.
	Wake()
	// Write is like Socket.Write.
	Write(ms []Message)
}

// Lent is a conn whose creator must be able to close it at any time. A Port replaces a kernel socket with sockets of its
// own, so closing the conn is not enough. NewPort therefore passes the Port to Opened.
type Lent struct {
	net.PacketConn
	Opened func(*Port)
}

// NewPort returns a port with n queues, of which only the first receives datagrams until Steer is called. It takes
// ownership of c. now is the clock of Datagram.At and of Wait, and must advance like the time package's.
func NewPort(c net.PacketConn, n int, now func() int64) *Port {
	f := new(fallbacks)
	lent, isLent := c.(Lent)
	if isLent {
		c = lent.PacketConn
	}
	p := newKernelPort(c, n, now, f)
	if p == nil {
		p = newPumpedPort(c, n, now)
	}
	p.fallbacks = f
	if isLent {
		lent.Opened(p)
	}
	return p
}

// Unsent is like Socket.Unsent, for all queues.
func (p *Port) Unsent() map[string]uint64 { return p.unsent.snapshot() }

// Steer spreads the senders over the first n queues. Datagrams that have already arrived stay in their queues.
func (p *Port) Steer(n int) { p.steer(n) }

// LocalAddr returns the address to which the port is bound.
func (p *Port) LocalAddr() net.Addr { return p.local }

// Close closes the sockets and ends all waits.
func (p *Port) Close() error { return p.close() }

// slotFactor is 2^32 divided by the golden ratio, which spreads consecutive ports and addresses evenly (Knuth, The Art
// of Computer Programming, section 6.4).
const slotFactor = 0x9e3779b1

// Slot maps an address to a number below n. The kernel computes the same function; see steeringProgram.
func Slot(a netip.AddrPort, n int) int {
	ip := a.Addr().As16()
	return int((binary.BigEndian.Uint32(ip[12:]) ^ uint32(a.Port())) * slotFactor >> 16 % uint32(n))
}
