// Package udp reads and writes many datagrams per system call.
//
// On Linux, a Socket reads all pending datagrams with one recvmmsg call, including those that the kernel has coalesced
// (UDP_GRO). It writes to many addresses with one sendmmsg call, and uses segmentation offload (UDP_SEGMENT) for
// multiple datagrams to the same address. On other systems, and on the simulated network used in tests, it reads and
// writes one datagram at a time. A Port does the same for several event loops that share an address.
package udp

import (
	"net"
	"net/netip"
	"time"
)

const (
	// MaxSegments is the maximum number of datagrams in one segmentation offload message. Every kernel supports 64.
	MaxSegments = 64
	// MaxTrain is the maximum total size in bytes of the datagrams in one segmentation offload message, which must fit
	// into the payload of an IP packet.
	MaxTrain = 65000
	// BufferSize is the size in bytes of a socket's receive and send buffers. It is enough to hold a hundred video
	// frames while the process is paused.
	BufferSize = 8 << 20
)

// Datagram is a received datagram.
type Datagram struct {
	B    []byte         // never empty; aliases the socket's memory until the next Read
	From netip.AddrPort // never an IPv4-mapped IPv6 address
	// To is the local address that the datagram was sent to, never in IPv4-mapped form. It is the zero Addr if the
	// system does not provide it.
	To netip.Addr
	// At is the kernel's receive time in nanoseconds, on the clock passed to New. It never decreases from one datagram
	// to the next. Datagrams that the kernel has coalesced share the same time.
	At int64
}

// Message contains one or more datagrams for one address. They are stored back to back in B and are Size bytes each,
// except that the last one may be shorter. If Size is 0, B is a single datagram.
type Message struct {
	B    []byte
	Size int
	To   netip.AddrPort
	From netip.Addr // source address; if it is the zero Addr, the system chooses one
}

// Socket reads and writes datagrams in batches.
type Socket struct {
	conn   net.PacketConn
	batch  *batch // nil if datagrams are read and written one by one
	single single
	unsent unsent
}

// New returns a socket that takes ownership of c. Batching is used only on Linux, and only if c is a *net.UDPConn. now
// is the clock used for Datagram.At, such as relay.Now.
func New(c net.PacketConn, now func() int64) *Socket {
	s := &Socket{conn: c}
	if udp, ok := c.(*net.UDPConn); ok {
		s.batch = newBatch(udp, now, &s.unsent)
	}
	if s.batch == nil {
		s.single.init(c, now, &s.unsent)
	}
	return s
}

// Read waits for datagrams and returns up to len(in) of them. Only one goroutine may call it at a time. Read ignores
// ICMP errors from routers and peers.
func (s *Socket) Read(in []Datagram) (n int, err error) {
	if len(in) == 0 {
		return 0, nil
	}
	if s.batch != nil {
		return s.batch.read(in)
	}
	return s.single.read(in)
}

// Write sends ms in order, blocking while the socket buffer is full. It is safe for concurrent use. If the kernel
// rejects a datagram, Write counts it (see Unsent) and continues. Messages with an empty B are skipped.
func (s *Socket) Write(ms []Message) {
	if s.batch != nil {
		s.batch.write(ms)
	} else {
		s.single.write(ms)
	}
}

// Unsent returns the number of datagrams that the kernel has rejected, by reason. The reason not_together counts
// messages that were sent one datagram at a time because segmentation offload failed.
func (s *Socket) Unsent() map[string]uint64 { return s.unsent.snapshot() }

// LocalAddr returns the address to which the socket is bound.
func (s *Socket) LocalAddr() net.Addr { return s.conn.LocalAddr() }

// SetReadDeadline makes a blocked Read return os.ErrDeadlineExceeded at t.
func (s *Socket) SetReadDeadline(t time.Time) error { return s.conn.SetReadDeadline(t) }

// Close closes the conn. A blocked Read returns net.ErrClosed, and a blocked Write returns.
func (s *Socket) Close() error { return s.conn.Close() }
