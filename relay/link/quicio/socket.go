package quicio

import (
	"cmp"
	"encoding/binary"
	"hash/maphash"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quic-go/quic-go"

	"maille/relay"
	"maille/relay/fault"
	"maille/relay/udp"
)

const (
	// maxRemotes limits the size of the address cache, because source addresses can be spoofed.
	maxRemotes = 4096
	// A socket has one writer for every two cores, up to maxWriters. Fewer writers make larger batches.
	maxWriters = 8
)

// Socket is a UDP socket for quic-go that reads and writes in batches (see relay/udp). A system call costs more than
// all other processing of a packet, and quic-go itself only batches full-size packets of a single connection.
//
// Write errors are counted rather than returned, because they may relate to a different peer. QUIC treats the packet as
// lost.
type Socket struct {
	// Transport runs QUIC on the socket. The configuration of each connection must name Trace as its tracer.
	Transport *quic.Transport

	udp      *udp.Socket
	router   Router // may be nil
	arrivals arrivalTable
	writers  []writer
	transit  *writer // the last of writers; see Forward
	seed     maphash.Seed
	wg       sync.WaitGroup
	batchAt  atomic.Int64 // when the datagrams that are being read arrived; 0 while waiting for more

	noWindow, noHistory failure
	// inspect returns the value whose private fields are overridden. Tests substitute another version of quic-go.
	inspect func(*quic.Conn) any

	// The fields below are accessed only by QUIC's read goroutine.
	datagrams [64]udp.Datagram
	next, n   int // datagrams[next:n] have not been returned yet
	timer     *time.Timer

	mu      sync.RWMutex // guards the fields below
	remotes map[netip.AddrPort]*remote
	inboxes map[uint32]*inbox // by connection ID
}

// remote is an address from which packets have been received.
type remote struct {
	addr  *net.UDPAddr // cached to avoid an allocation per packet
	local netip.Addr   // the address that it sends to; replies must come from this address

	mu       sync.Mutex // guards lastSent
	lastSent Stamp
}

// NewSocket reads from conn until Close is called.
func NewSocket(conn net.PacketConn) *Socket {
	s := &Socket{
		udp: udp.New(conn, relay.Now), seed: maphash.MakeSeed(), timer: time.NewTimer(time.Hour),
		writers: make([]writer, min(max(runtime.GOMAXPROCS(0)/2, 1), maxWriters)+1),
		remotes: make(map[netip.AddrPort]*remote), inboxes: make(map[uint32]*inbox),
		inspect: func(c *quic.Conn) any { return c },
	}
	s.timer.Stop()
	s.transit = &s.writers[len(s.writers)-1]
	for i := range s.writers {
		w := &s.writers[i]
		w.udp, w.changed.L = s.udp, &w.mu
		fault.Critical(&s.wg, w.run)
	}
	s.Transport = &quic.Transport{Conn: packetConn{conn, s}, ConnectionIDLength: connectionIDSize}
	if raw, ok := conn.(*net.UDPConn); ok { // quic-go sets socket options on it
		s.Transport.Conn = struct {
			packetConn
			syscall.Conn
		}{packetConn{conn, s}, raw}
	}
	return s
}

// Close closes all connections, and sends their last packets. It leaves the net.PacketConn open.
func (s *Socket) Close() error {
	defer s.closeWriters()
	return s.Transport.Close()
}

func (s *Socket) closeWriters() {
	for i := range s.writers {
		s.writers[i].close()
	}
	s.wg.Wait()
}

// Err returns why quic-go's congestion control or its limit on reordering still applies, or nil.
func (s *Socket) Err() error { return cmp.Or(s.noWindow.err(), s.noHistory.err()) }

// failure is why one of the overrides has no effect.
type failure struct{ atomic.Pointer[error] }

func (f *failure) set(err error) { f.Store(&err) }

func (f *failure) err() error {
	if err := f.Load(); err != nil {
		return *err
	}
	return nil
}

// Unsent returns the number of packets that the kernel failed to send, as udp.Socket.Unsent does.
func (s *Socket) Unsent() map[string]uint64 { return s.udp.Unsent() }

func (s *Socket) remoteAt(addr netip.AddrPort) *remote {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.remotes[addr]
}

// nextPacket returns the next QUIC packet. If it took a detour, From is its origin and To is invalid.
func (s *Socket) nextPacket() (d *udp.Datagram, detoured bool, err error) {
	for {
		if s.next == s.n {
			s.batchAt.Store(0)
			n, err := s.udp.Read(s.datagrams[:])
			if err != nil {
				return nil, false, err
			}
			s.next, s.n = 0, n
			s.batchAt.Store(s.datagrams[0].At)
		}
		d = &s.datagrams[s.next]
		s.next++
		if s.router == nil || isQUIC(d.B) {
			return d, false, nil
		}
		d.B, d.From = s.router.Receive(d.B, d.From)
		if d.B != nil {
			d.To = netip.Addr{}
			return d, true, nil
		}
	}
}

func (s *Socket) read(b []byte) (int, net.Addr, error) {
	d, detoured, err := s.nextPacket()
	if err != nil {
		return 0, nil, err
	}
	n := copy(b, d.B)
	var in *inbox
	s.mu.RLock()
	from := s.remotes[d.From]
	if isShortHeader(d.B) {
		in = s.inboxes[binary.BigEndian.Uint32(d.B[1:])]
	}
	s.mu.RUnlock()
	if in != nil {
		s.arrivals.add(packetID(d.B), d.At)
		in.add(n, d.At, s.timer)
	}
	if from == nil || from.local != d.To && !detoured {
		from = s.addRemote(d)
	}
	return n, from.addr, nil
}

func (s *Socket) addRemote(d *udp.Datagram) *remote {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.remotes) >= maxRemotes {
		clear(s.remotes)
	}
	r := &remote{addr: net.UDPAddrFromAddrPort(d.From), local: d.To}
	s.remotes[d.From] = r
	return r
}

// write sends a QUIC packet on the route to its address.
func (s *Socket) write(b []byte, addr net.Addr) {
	m := udp.Message{B: b}
	if a, ok := addr.(*net.UDPAddr); ok {
		m.To = netip.AddrPortFrom(a.AddrPort().Addr().Unmap(), uint16(a.Port))
	}
	to := s.remoteAt(m.To)
	if s.router != nil {
		if hop := s.router.NextHop(m.To); hop != nil {
			m.To = hop.To
			hop.Socket.enqueue(hop.Header, m, to)
			return
		}
	}
	if to != nil {
		m.From = to.local
	}
	s.writerFor(m.To).add(nil, m, to)
}

// enqueue sends a datagram with a header. peer is the remote whose Stamp it updates, or nil.
func (s *Socket) enqueue(header []byte, m udp.Message, peer *remote) {
	m.From = s.localFor(m.To)
	s.writerFor(m.To).add(header, m, peer)
}

// localFor returns the address from which a remote expects packets, if that is known.
func (s *Socket) localFor(addr netip.AddrPort) netip.Addr {
	if r := s.remoteAt(addr); r != nil {
		return r.local
	}
	return netip.Addr{}
}

// writerFor returns the same writer for all packets to an address, which keeps their order.
func (s *Socket) writerFor(to netip.AddrPort) *writer {
	return &s.writers[maphash.Comparable(s.seed, to)%uint64(len(s.writers)-1)]
}

// packetConn is the Socket as quic-go sees it.
type packetConn struct {
	net.PacketConn // provides the local address and deadlines
	s              *Socket
}

func (c packetConn) ReadFrom(b []byte) (int, net.Addr, error) { return c.s.read(b) }

func (c packetConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if len(b) > 0 {
		c.s.write(b, to)
	}
	return len(b), nil
}

// SetReadBuffer and SetWriteBuffer are called by quic-go. They do nothing, because relay/udp has already set the buffer
// sizes.
func (packetConn) SetReadBuffer(int) error  { return nil }
func (packetConn) SetWriteBuffer(int) error { return nil }
