package rtpio

import (
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"maille/node/guard"
	"maille/relay/fault"
	"maille/relay/udp"
)

// Config configures a Server.
type Config struct {
	// UDP carries all clients' media, ICE and DTLS. The server closes it.
	UDP net.PacketConn
	// Now returns the current time in nanoseconds. All timestamps use this clock.
	Now func() int64
	// Refused counts rejected client traffic. It may be nil.
	Refused *guard.Counts
	// Faults recovers panics in socket writes, which belong to no single client. It may be nil.
	Faults *fault.Monitor
}

// Server sends and receives the media of all of a node's clients.
type Server struct {
	now       func() int64
	refused   *guard.Counts
	writes    *fault.Unit // a panic loses one batch
	sockets   []*udp.Socket
	rest      *Rest
	scheduler *Scheduler
	senders   []*sender      // one per socket
	clients   atomic.Uint32  // number of clients ever created
	wg        sync.WaitGroup // readers and senders

	turns atomic.Int32 // turns in progress; each flushes the senders when it ends
	done  chan struct{}

	addrVersion atomic.Uint64 // incremented when byAddr changes, to invalidate the readers' caches

	relayed relayedPaths

	mu     sync.Mutex // guards byAddr
	byAddr map[netip.AddrPort]*Client
}

// NewServer returns a Server that is already reading from its sockets.
func NewServer(cfg Config) *Server {
	s := &Server{
		now: cfg.Now, refused: cfg.Refused, byAddr: make(map[netip.AddrPort]*Client),
		done: make(chan struct{}), writes: cfg.Faults.Unit(fault.Service, nil, "loop", "media sender"),
	}
	for _, conn := range readSockets(cfg.UDP) {
		s.sockets = append(s.sockets, udp.New(conn, cfg.Now))
		s.senders = append(s.senders, newSender(s))
	}
	s.scheduler = NewScheduler(cfg.Now, s.Turn)
	s.rest = newRest(s)
	for _, socket := range s.sockets {
		fault.Critical(&s.wg, func() { s.read(socket) })
	}
	for _, sender := range s.senders {
		fault.Critical(&s.wg, sender.run)
	}
	return s
}

// Rest returns the view of the sockets that ICE and DTLS use.
func (s *Server) Rest() *Rest { return s.rest }

// Scheduler returns the scheduler for the clients' timed work.
func (s *Server) Scheduler() *Scheduler { return s.scheduler }

// Close closes the sockets and waits for all goroutines to exit. All clients must be closed first.
func (s *Server) Close() error {
	close(s.done)
	var err error
	for _, socket := range s.sockets {
		if e := socket.Close(); err == nil {
			err = e
		}
	}
	s.wg.Wait()
	s.scheduler.Close()
	return err
}

// readBatchSize is the maximum number of datagrams handled in one turn. Any further datagrams wait for the next turn.
const readBatchSize = 64

func (s *Server) read(socket *udp.Socket) {
	defer s.rest.readerDone()
	in := make([]udp.Datagram, readBatchSize)
	known := addrCache{server: s}
	for {
		n, err := socket.Read(in)
		if err != nil {
			return
		}
		s.begin()
		known.refresh()
		for i := range in[:n] {
			if d := &in[i]; IsMedia(d.B) {
				s.take(d, known.lookup(d.From))
			} else {
				s.rest.put(d)
			}
		}
		s.end()
	}
}

// take passes a datagram to c, the client registered for its source address, or otherwise to pion.
func (s *Server) take(d *udp.Datagram, c *Client) {
	if !IsMedia(d.B) || c == nil || !c.Take(d.B, d.At) {
		s.rest.put(d) // pion can identify the client
	}
}

// begin and end delimit a turn. Packets sent to clients during a turn are flushed when it ends.
func (s *Server) begin() { s.turns.Add(1) }

func (s *Server) end() {
	s.endTurn()
	s.turns.Add(-1)
	s.endTurn() // flush again: other goroutines may have queued packets while this turn was still counted
}

func (s *Server) endTurn() {
	for _, sender := range s.senders {
		sender.endTurn()
	}
}

// Turn calls f and then flushes, as one batch, the packets that f sent to clients.
func (s *Server) Turn(f func()) {
	s.begin()
	defer s.end()
	f()
}

// IsMedia reports whether a datagram is RTP or RTCP (RFC 7983 section 7).
func IsMedia(b []byte) bool { return len(b) > 1 && b[0]>>6 == 2 }

// isControl reports whether a media datagram is RTCP rather than RTP (RFC 5761 section 4).
func isControl(b []byte) bool { return b[1] >= 192 && b[1] < 224 }

// addrCache is a reader's cache of Server.byAddr, which avoids taking a lock for every packet.
type addrCache struct {
	server  *Server
	version uint64
	byAddr  map[netip.AddrPort]*Client
}

func (a *addrCache) refresh() {
	if version := a.server.addrVersion.Load(); version != a.version || a.byAddr == nil {
		a.byAddr, a.version = make(map[netip.AddrPort]*Client), version
	}
}

func (a *addrCache) lookup(from netip.AddrPort) *Client {
	c, ok := a.byAddr[from]
	if !ok {
		a.server.mu.Lock()
		c = a.server.byAddr[from]
		a.server.mu.Unlock()
		if c != nil {
			a.byAddr[from] = c
		}
	}
	return c
}

// maxAddresses limits the source addresses per client that bypass pion. A phone that moves between networks has two.
// Media from any further address goes through pion.
const maxAddresses = 8

// addAddr records that a client sends media from the given address.
func (s *Server) addAddr(c *Client, from netip.AddrPort) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byAddr[from] == c || c.closed {
		return
	}
	s.byAddr[from] = c
	c.addrs = append(c.addrs, from)
	if len(c.addrs) > maxAddresses {
		s.removeAddr(c, c.addrs[0])
		c.addrs = c.addrs[1:]
	}
	s.addrVersion.Add(1)
}

// removeAddr must be called with mu held.
func (s *Server) removeAddr(c *Client, from netip.AddrPort) {
	if s.byAddr[from] == c {
		delete(s.byAddr, from)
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
	s.addrVersion.Add(1)
}
