package rtpio

import (
	"net/netip"
	"sync"
	"sync/atomic"

	"maille/relay"
	"maille/relay/track"
)

// maxDeliveries limits the packets that wait for a shard. A loop that is this far behind, about a second of work, cannot
// catch up in time, and further packets are dropped. Video in the backlog does not count against audio.
const maxDeliveries = 1 << 15

// shard holds the pending work of a fixed share of the clients: packets to forward, timed jobs and packets to send. One
// loop at a time runs it. Any goroutine may add work.
type shard struct {
	loop    atomic.Pointer[loop] // the loop that runs the shard
	running atomic.Bool          // set while a loop runs the shard, because two loops overlap when it is reassigned
	sender  sender
	timers  timers
	batch   []track.Delivery // guarded by running
	tiles   tiles            // guarded by running
	video   backlog

	queued     atomic.Bool // deliveries is not empty
	mu         sync.Mutex  // guards deliveries
	deliveries []track.Delivery

	addrMu sync.Mutex                 // guards byAddr
	byAddr map[netip.AddrPort]*Client // the source addresses that udp.Slot maps to this shard
}

// Add implements track.Queue.
func (s *shard) Add(d track.Delivery) bool {
	limit := maxDeliveries
	if d.Kind() == relay.Video {
		limit -= int(s.video.length.Load())
	}
	s.mu.Lock()
	n := len(s.deliveries)
	if n < limit {
		s.deliveries = append(s.deliveries, d)
	}
	if n == 0 {
		s.queued.Store(true)
	}
	s.mu.Unlock()
	if n == 0 {
		s.notify()
	}
	return n < limit
}

// notify makes sure that the shard's loop notices work that has just been added.
func (s *shard) notify() { s.loop.Load().notify() }

// pending reports whether packets are waiting to be forwarded or sent.
func (s *shard) pending() bool {
	return s.queued.Load() || s.sender.ready.Load() != nil || s.video.length.Load() > 0
}

// run does the work that is due, and returns the number of packets sent and backlog.oldest. With hurry, it forwards as
// little video as possible.
func (s *shard) run(now int64, hurry bool) (sent int, oldest int64) {
	if !s.pending() && s.timers.next.Load() > now || s.running.Swap(true) {
		return 0, Never
	}
	defer s.running.Store(false)
	s.timers.run(now)
	if s.queued.Load() {
		s.dispatch()
	}
	clock := s.sender.server.now
	for start, used, quota := clock(), 0, minQuota; quota > 0; quota = nextQuota(used, clock()-start) {
		used += s.video.forward(quota)
		if s.sender.flush(); hurry || s.video.queue.Len() == 0 {
			break
		}
	}
	return int(s.sender.sent.Swap(0)), s.video.oldest()
}

// dispatch forwards the audio that has been added, and moves the video to the backlog.
func (s *shard) dispatch() {
	s.mu.Lock()
	s.batch, s.deliveries = s.deliveries, s.batch[:0]
	s.queued.Store(false)
	s.mu.Unlock()
	large := s.batch[:0]
	for _, d := range s.batch {
		switch {
		case d.Kind() == relay.Audio:
			d.Run()
		case d.IsSmall():
			s.tiles.add(d)
		default:
			large = append(large, d)
		}
	}
	s.tiles.moveTo(&s.video) // first, because a track's packets are small until it turns out to use SVC
	for _, d := range large {
		s.video.queue.Push(d)
	}
	clear(s.batch)
}

// clientAt returns the client that sends from an address, or nil.
func (s *shard) clientAt(from netip.AddrPort) *Client {
	s.addrMu.Lock()
	defer s.addrMu.Unlock()
	return s.byAddr[from]
}
