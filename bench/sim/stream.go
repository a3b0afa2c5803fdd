package sim

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// window limits the bytes written but not yet read in each direction.
	window = 1 << 20
	// chunkBytes is the maximum amount of data that one event delivers, roughly the size of a segment with TCP offload.
	chunkBytes = 16 << 10
	// userTimeout is how long data is retransmitted before the connection fails. Servers typically set a TCP user
	// timeout (RFC 5482) like this, because the kernel's default is many minutes.
	userTimeout = 15 * time.Second
	// keepAlive and keepAliveTries are Go's defaults for idle connections.
	keepAlive      = 15 * time.Second
	keepAliveTries = 9
	overheadTCP    = 20 + 32
)

// stream is one end of a TCP connection. It also implements event, to deliver its outgoing data. It is scheduled at
// most once at a time, either for the arrival of the first segment in flight or for the next retransmission.
type stream struct {
	h             *Host
	id            uint64 // order in which the host opened its connections
	local, remote *net.TCPAddr
	dialing       *handshake // nil on the accepting side

	mu         *sync.Mutex // shared by both ends; guards the fields below
	peer       *stream
	readable   sync.Cond
	writable   sync.Cond
	in         [][]byte
	unread     int
	eof        bool  // the peer's FIN has arrived
	readClosed bool  // CloseRead was called
	closed     bool  // Close was called, or the host died
	gone       bool  // the connection was reset or timed out, or its host died
	err        error // the error that caused gone to be set
	abort      bool  // SetLinger(0) was called

	flight   []segment
	inFlight int
	fin      bool
	armed    bool
	last     int64 // arrival time of the last segment
	busy     int64 // when the last segment finishes transmitting at the path's bit rate
	since    int64 // when the first unacknowledged segment was sent
	retry    time.Duration
	rd, wd   deadline
}

// segment is a chunk in flight. A FIN has no data.
type segment struct {
	data         []byte
	sent, arrive int64
}

func newStream(h *Host, mu *sync.Mutex, local, remote *net.TCPAddr) *stream {
	s := &stream{h: h, mu: mu, local: local, remote: remote}
	s.readable.L, s.writable.L = mu, mu
	return s
}

// addStream adds a connection to the host's table. n.mu must be held.
func (h *Host) addStream(s *stream) {
	h.n.seq++
	s.id = h.n.seq
	h.streams[s] = struct{}{}
}

func (s *stream) Read(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		if err := s.rd.err(s.closed); err != nil {
			return 0, opError("read", "tcp", s.local, err)
		}
		switch {
		case s.readClosed:
			return 0, io.EOF
		case len(s.in) > 0 && len(b) > 0:
			return s.take(b), nil
		case s.err != nil:
			return 0, opError("read", "tcp", s.local, s.err)
		case s.eof:
			return 0, io.EOF
		case len(b) == 0:
			return 0, nil
		}
		s.readable.Wait()
	}
}

func (s *stream) take(b []byte) int {
	total := 0
	for len(s.in) > 0 && total < len(b) {
		n := copy(b[total:], s.in[0])
		total += n
		if s.in[0] = s.in[0][n:]; len(s.in[0]) == 0 {
			s.in[0] = nil
			s.in = s.in[1:]
		}
	}
	s.unread -= total
	s.peer.writable.Broadcast()
	return total
}

func (s *stream) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	done := 0
	for {
		err := s.wd.err(s.closed)
		if err == nil {
			err = s.err
		}
		if err == nil && s.fin {
			err = os.NewSyscallError("write", syscall.EPIPE)
		}
		if err != nil {
			return done, opError("write", "tcp", s.local, err)
		}
		if done == len(b) {
			return done, nil
		}
		room := window - s.inFlight - s.peer.unread
		if room <= 0 {
			s.writable.Wait()
			continue
		}
		n := min(room, chunkBytes, len(b)-done)
		s.push(append([]byte(nil), b[done:done+n]...))
		done += n
	}
}

// push sends a segment. s.mu must be held.
func (s *stream) push(data []byte) {
	n := s.h.n
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.link(s.h, s.peer.h)
	l.stats.StreamBytes += uint64(len(data))
	now := n.now()
	s.flight = append(s.flight, segment{data, now, s.arrival(l, now, len(data))})
	s.inFlight += len(data)
	if !s.armed {
		s.armed = true
		n.schedule(s.flight[0].arrive, s)
	}
}

// arrival returns the arrival time of a segment that is sent now, respecting segment order and the path's bit rate.
// n.mu must be held.
func (s *stream) arrival(l *link, now int64, size int) int64 {
	s.busy = max(s.busy, now)
	if rate := l.pipe.Rate; rate > 0 {
		s.busy += int64(float64(size+overheadTCP) * 8e9 / rate)
	}
	s.last = max(s.last, l.carryStream(s.busy, size))
	return s.last
}

// fire delivers the segments that have arrived, or retransmits.
func (s *stream) fire(n *Network) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.armed = false
	if s.gone || len(s.flight) == 0 {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	now, l := n.now(), n.link(s.h, s.peer.h)
	switch {
	case n.postponed(s, s.h) || n.postponed(s, s.peer.h):
		s.armed = true
		return
	case !l.open() || !n.link(s.peer.h, s.h).open():
		// Acknowledgements use the other direction, so a cut in one direction stalls both.
		s.stall(n, now)
		return
	case s.retry > 0:
		s.retry, s.busy = 0, now
		for i := range s.flight {
			s.flight[i].arrive = s.arrival(l, now, len(s.flight[i].data))
		}
	}
	for len(s.flight) > 0 && s.flight[0].arrive <= now && !s.gone {
		seg := s.flight[0]
		s.flight[0] = segment{}
		s.flight = s.flight[1:]
		s.inFlight -= len(seg.data)
		s.deliver(n, seg)
	}
	if len(s.flight) > 0 {
		s.armed = true
		n.schedule(s.flight[0].arrive, s)
	} else if s.closed {
		delete(s.h.streams, s)
	}
}

// deliver passes a segment that has arrived to the peer. Both mutexes must be held.
func (s *stream) deliver(n *Network, seg segment) {
	p := s.peer
	switch {
	case p.gone, p.closed && seg.data != nil:
		n.schedule(n.now()+n.link(p.h, s.h).flight(), &reset{s})
		s.flight, s.inFlight = nil, 0
	case seg.data == nil:
		p.eof = true
		p.readable.Broadcast()
	case p.readClosed:
		s.writable.Broadcast()
	default:
		p.in = append(p.in, seg.data)
		p.unread += len(seg.data)
		p.readable.Broadcast()
	}
}

// stall schedules the next retransmission, or fails the connection after userTimeout. Both mutexes must be held.
func (s *stream) stall(n *Network, now int64) {
	if s.retry == 0 {
		s.since = s.flight[0].sent
		s.retry = minRTO + 2*n.link(s.h, s.peer.h).pipe.Delay
	} else {
		s.retry *= 2
	}
	end := s.since + int64(userTimeout)
	if now >= end {
		s.fail(syscall.ETIMEDOUT)
		return
	}
	s.armed = true
	n.schedule(min(now+int64(s.retry), end), s)
}

// fail closes this end with an error. Data that has already arrived can still be read. Both mutexes must be held.
func (s *stream) fail(err error) {
	if s.gone {
		return
	}
	s.gone, s.err = true, err
	s.flight, s.inFlight = nil, 0
	delete(s.h.streams, s)
	s.readable.Broadcast()
	s.writable.Broadcast()
}

// die closes the connection because its host died. Unless silent is set, the peer receives a reset.
func (s *stream) die(silent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.h.n
	n.mu.Lock()
	defer n.mu.Unlock()
	if s.gone {
		return
	}
	s.fail(net.ErrClosed)
	s.closed = true
	if s.dialing != nil {
		s.dialing.finish(net.ErrClosed)
	}
	switch {
	case s.peer == nil:
	case silent:
		n.schedule(n.now()+int64(keepAlive), &keepAliveProbe{s: s.peer})
	default:
		s.sendReset(n)
	}
}

// sendReset sends a RST to the peer, which arrives after all data.
func (s *stream) sendReset(n *Network) {
	at := n.now() + n.link(s.h, s.peer.h).flight()
	n.schedule(max(at, s.last), &reset{s.peer})
}

// reset is the event for the arrival of a RST.
type reset struct{ s *stream }

func (r *reset) fire(n *Network) {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.postponed(r, r.s.h) && !n.postponed(r, r.s.peer.h) && n.link(r.s.peer.h, r.s.h).open() {
		r.s.fail(syscall.ECONNRESET)
	}
}

// keepAliveProbe is the keep-alive event of a connection whose remote host was killed.
type keepAliveProbe struct {
	s     *stream
	tries int
}

func (i *keepAliveProbe) fire(n *Network) {
	i.s.mu.Lock()
	defer i.s.mu.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	i.tries++
	switch {
	case i.s.gone || i.s.closed:
	case n.link(i.s.h, i.s.peer.h).open():
		i.s.fail(syscall.ECONNRESET)
	case i.tries > keepAliveTries:
		i.s.fail(syscall.ETIMEDOUT)
	default:
		n.schedule(n.now()+int64(keepAlive), i)
	}
}
