package rtpio

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"runtime"
	"runtime/pprof"
	"strconv"
	"sync"
	"sync/atomic"

	"maille/node/limits/rejection"
	"maille/relay"
	"maille/relay/fault"
	"maille/relay/udp"
)

// Config configures a Server.
type Config struct {
	// UDP carries all clients' media, ICE and DTLS. The server closes it.
	UDP net.PacketConn
	// Other receives every datagram that is not media, and media that cannot be matched to a client. It runs on the
	// goroutine that read the datagram, so it must not block or retain d. If it is nil, they are dropped.
	Other func(d *udp.Datagram)
	// Now returns the current time in nanoseconds. All timestamps use this clock.
	Now func() int64
	// Refused counts rejected client traffic. It may be nil.
	Refused *rejection.Counts
	// Faults recovers panics in socket writes, which belong to no single client. It may be nil.
	Faults *fault.Monitor
	// Cadence gets the beats of the first loop. It may be nil.
	Cadence *relay.Cadence
	// Shards is the number of shards. The default is one per core.
	Shards int
	// AllLoops gives each shard a loop of its own at any load, to measure how evenly the work is spread.
	AllLoops bool
}

// maxShards limits the shards. Each has a socket and two more file descriptors, and a loop visits all of its
// shards in each turn.
const maxShards = 64

// Server sends and receives the media of all of a node's clients.
type Server struct {
	now     func() int64
	started int64
	refused *rejection.Counts
	writes  *fault.Unit // a panic loses one batch
	port    *udp.Port
	cadence *relay.Cadence
	other   func(d *udp.Datagram)
	relayed relayedPaths
	// wildcard is set if the sockets are bound to the unspecified address. A reply must then be sent from the address
	// that the client sent to, or the client drops it.
	wildcard bool

	shards   []*shard
	loops    []*loop      // as many as shards
	active   atomic.Int32 // shard i is run by loop i % active
	balancer balancer
	wg       sync.WaitGroup // the loops

	mu sync.Mutex // guards Client.addrs and Client.closed
}

// NewServer returns a Server that is already reading from its sockets.
func NewServer(cfg Config) *Server {
	n := min(cmp.Or(cfg.Shards, runtime.GOMAXPROCS(0)), maxShards)
	s := &Server{
		now: cfg.Now, started: cfg.Now(), refused: cfg.Refused, port: udp.NewPort(cfg.UDP, n, cfg.Now),
		cadence: cfg.Cadence, other: cfg.Other, writes: cfg.Faults.Unit(fault.Service, nil, "loop", "media sender"),
	}
	if a, ok := s.port.LocalAddr().(*net.UDPAddr); ok {
		s.wildcard = a.IP.IsUnspecified() || len(a.IP) == 0
	}
	for i, queue := range s.port.Queues {
		shard := &shard{sender: sender{server: s, queue: queue}, byAddr: make(map[netip.AddrPort]*Client)}
		shard.timers.next.Store(Never)
		s.shards, s.loops = append(s.shards, shard), append(s.loops, &loop{server: s, index: i, queue: queue})
	}
	b := &s.balancer
	b.scaler, b.pinned, b.busy = scaler{shards: n, active: 1}, cfg.AllLoops, make([]int64, n)
	if b.at.Store(s.started); cfg.AllLoops {
		b.scaler.active = n
	}
	s.activate(b.scaler.active)
	for _, l := range s.loops {
		fault.Critical(&s.wg, func() {
			// The label shows each loop's share in a CPU profile.
			pprof.Do(context.Background(), pprof.Labels("loop", "media "+strconv.Itoa(l.index)), func(context.Context) { l.run() })
		})
	}
	return s
}

// Close closes the sockets and waits for all goroutines to exit. All clients must be closed first.
func (s *Server) Close() error {
	err := s.port.Close()
	s.wg.Wait()
	return err
}

// shardOf returns the shard whose loop reads the datagrams from an address.
func (s *Server) shardOf(a netip.AddrPort) *shard { return s.shards[udp.Slot(a, len(s.shards))] }

// take passes a datagram to the client registered for its source address, and returns that client. Any other datagram
// goes to Config.Other.
func (s *Server) take(d *udp.Datagram) *Client {
	if IsMedia(d.B) {
		if c := s.shardOf(d.From).clientAt(d.From); c != nil && c.takeDirect(d) {
			return c
		}
	}
	if s.other != nil {
		s.other(d)
	}
	return nil
}

// IsMedia reports whether a datagram is RTP or RTCP (RFC 7983 section 7).
func IsMedia(b []byte) bool { return len(b) > 1 && b[0]>>6 == 2 }

// isControl reports whether a media datagram is RTCP rather than RTP (RFC 5761 section 4).
func isControl(b []byte) bool { return b[1] >= 192 && b[1] < 224 }

// maxAddresses limits the source addresses per client that bypass ICE. A phone that moves between networks has two.
// Media from any further address goes through Config.Other.
const maxAddresses = 8

// addAddr records that a client sends media from the given address.
func (s *Server) addAddr(c *Client, from netip.AddrPort) {
	s.mu.Lock()
	defer s.mu.Unlock()
	shard := s.shardOf(from)
	if shard.clientAt(from) == c || c.closed {
		return
	}
	shard.addrMu.Lock()
	shard.byAddr[from] = c
	shard.addrMu.Unlock()
	c.addrs = append(c.addrs, from)
	if len(c.addrs) > maxAddresses {
		s.removeAddr(c, c.addrs[0])
		c.addrs = c.addrs[1:]
	}
}

func (s *Server) removeAddr(c *Client, from netip.AddrPort) {
	shard := s.shardOf(from)
	shard.addrMu.Lock()
	defer shard.addrMu.Unlock()
	if shard.byAddr[from] == c {
		delete(shard.byAddr, from)
	}
}

func (s *Server) remove(c *Client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.closed = true
	for _, from := range c.addrs {
		s.removeAddr(c, from)
	}
	c.addrs = nil
}
