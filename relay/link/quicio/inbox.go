package quicio

import (
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"maille/relay"
	"maille/relay/fifo"
	"maille/relay/leaky"
)

const (
	// connectionIDSize is the length of the connection IDs that a node issues, in bytes.
	connectionIDSize = 4
	// maxConnectionIDs is how many of a connection's newest IDs are recognized. quic-go has at most 6 in use.
	maxConnectionIDs = 16
	// The reader pauses when a connection has pauseBacklog unprocessed packets, and continues at half of that. quic-go
	// drops packets beyond 256, which any backlog in the kernel would otherwise exceed.
	pauseBacklog = 128
	// The reader serves all peers, so no connection may hold it for long: pauseTimeout at a time, and at most
	// pauseShare of the time once it has used up pauseBurst.
	pauseTimeout = 20 * time.Millisecond
	pauseBurst   = float64(100 * time.Millisecond)
	pauseShare   = 0.5
)

// inbox follows a connection's packets from the socket's reader to the connection's goroutine.
type inbox struct {
	ids    []uint32      // oldest first; guarded by Socket.mu
	room   chan struct{} // capacity 1; signals that the reader may continue
	paused leaky.Bucket  // nanoseconds; accessed only by the reader

	mu      sync.Mutex // guards the fields below
	pending fifo.Queue[pendingPacket]
	full    bool // the reader waits for room
}

type pendingPacket struct {
	size int
	at   int64
}

// add is called by the reader before it passes a packet to quic-go.
func (in *inbox) add(size int, at int64, timer *time.Timer) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.pending.Len() >= pauseBacklog {
		in.full = true
		in.mu.Unlock()
		in.pause(timer)
		in.mu.Lock()
		// If the connection has not caught up, the entries may be for packets that never reached it.
		for in.full && in.pending.Len() > 0 {
			in.pending.Pop()
		}
		in.full = false
		select {
		case <-in.room: // it arrived after the timeout
		default:
		}
	}
	in.pending.Push(pendingPacket{size, at})
}

func (in *inbox) pause(timer *time.Timer) {
	const rate = pauseShare * float64(time.Second)
	start := relay.Now()
	if in.paused.Level(start, rate) >= pauseBurst {
		return
	}
	timer.Reset(pauseTimeout)
	defer timer.Stop()
	select {
	case <-in.room:
	case <-timer.C:
	}
	now := relay.Now()
	in.paused.AddUpTo(2*pauseBurst, float64(now-start), now, rate)
}

// take returns the arrival time of the packet that quic-go has just processed. Matching by size skips the packets that
// quic-go has discarded without a trace.
func (in *inbox) take(size int) (at int64, ok bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for i := range in.pending.Len() {
		if p := in.pending.At(i); p.size == size {
			at, ok = p.at, true
			for range i + 1 {
				in.pending.Pop()
			}
			break
		}
	}
	if in.full && in.pending.Len() <= pauseBacklog/2 {
		in.full = false
		signal(in.room)
	}
	return at, ok
}

// route makes the reader add packets with the given connection ID to an inbox.
func (s *Socket) route(id quic.ConnectionID, in *inbox) {
	if id.Len() != connectionIDSize {
		return
	}
	key := binary.BigEndian.Uint32(id.Bytes())
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inboxes[key] != nil {
		return
	}
	if len(in.ids) == maxConnectionIDs {
		delete(s.inboxes, in.ids[0])
		in.ids = slices.Delete(in.ids, 0, 1)
	}
	s.inboxes[key], in.ids = in, append(in.ids, key)
}

func (s *Socket) unroute(in *inbox) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range in.ids {
		delete(s.inboxes, key)
	}
	in.ids = nil
}
