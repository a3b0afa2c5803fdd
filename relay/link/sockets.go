package link

import (
	"net"
	"sync"

	"maille/relay/link/quicio"
)

// sockets are an endpoint's UDP sockets: the one on the link port, and those that it opens to dial from another port.
type sockets struct {
	shared *quicio.Socket
	listen func() (net.PacketConn, error) // may be nil

	mu     sync.Mutex // guards the fields below
	own    map[*quicio.Socket]bool
	unsent map[string]uint64 // of the sockets that have been closed
}

// get returns a socket to dial from. It has a new port if newPort is set and one is available.
func (all *sockets) get(newPort bool) (s *quicio.Socket, release func()) {
	if !newPort || all.listen == nil {
		return all.shared, func() {}
	}
	conn, err := all.listen()
	if err != nil {
		return all.get(false)
	}
	s = quicio.NewSocket(conn)
	locked(&all.mu, func() { all.own[s] = true })
	return s, func() {
		_, _ = s.Close(), conn.Close()
		locked(&all.mu, func() {
			delete(all.own, s)
			addCounts(all.unsent, s.Unsent())
		})
	}
}

// Unsent returns the number of packets that the kernel failed to send, by reason. The reason not_together counts
// batches that had to be sent one packet at a time.
func (e *Endpoint) Unsent() map[string]uint64 {
	all, total := &e.sockets, make(map[string]uint64)
	all.mu.Lock()
	defer all.mu.Unlock()
	addCounts(total, all.shared.Unsent())
	addCounts(total, all.unsent)
	for s := range all.own {
		addCounts(total, s.Unsent())
	}
	return total
}

func addCounts(total, counts map[string]uint64) {
	for reason, n := range counts {
		total[reason] += n
	}
}

// WindowErr returns why QUIC limits the rate of media or discards reordered packets, or nil. That happens if the
// program was built with a version of quic-go whose internals package quicio does not know.
func (e *Endpoint) WindowErr() error { return e.sockets.shared.Err() }
