package rtpio

import (
	"sync"
	"sync/atomic"
	"time"

	"maille/relay/udp"
)

// sender sends packets to a subset of the clients. Only one goroutine at a time flushes a sender, which keeps each
// client's packets in order.
type sender struct {
	server *Server
	ready  atomic.Pointer[Client] // clients with queued packets, linked by Client.next
	busy   atomic.Bool            // a goroutine is flushing
	kick   chan struct{}          // wakes the run goroutine when no other goroutine will flush

	tuner holdTuner // owned by the goroutine that set busy
	hold  atomic.Int64
	last  atomic.Int64 // time of the last flush
}

func newSender(s *Server) *sender { return &sender{server: s, kick: make(chan struct{}, 1)} }

// holdTuner computes how long, in nanoseconds, packets are held so that they can be batched with later ones to the same
// client. One system call per packet would take most of a busy node's CPU time, whereas an idle node can afford it.
// holdTuner does no I/O and reads no clock.
type holdTuner struct {
	start   int64
	packets int
}

const (
	// Below lowPacketRate packets per second, a sender sends immediately. At highPacketRate, which is a twentieth of
	// what one core can send, it holds packets for maxHold.
	lowPacketRate, highPacketRate = 5000, 15000
	maxHold                       = int64(4 * time.Millisecond)
	tuneInterval                  = int64(100 * time.Millisecond)
)

// sent counts sent packets and returns the new hold time. changed is false if the previous hold time still applies.
func (r *holdTuner) sent(packets int, now int64) (hold int64, changed bool) {
	r.packets += packets
	passed := now - r.start
	if passed < tuneInterval {
		return 0, false
	}
	rate := int64(r.packets) * int64(time.Second) / passed
	r.start, r.packets = now, 0
	return min(max(rate-lowPacketRate, 0)*maxHold/(highPacketRate-lowPacketRate), maxHold), true
}

// End unlocks the outbox that Begin locked, and makes sure that it will be flushed.
func (c *Client) End() {
	s, first := c.sender, !c.out.ready
	c.out.ready = true
	c.out.mu.Unlock()
	if !first {
		return
	}
	for {
		head := s.ready.Load()
		c.next = head
		if s.ready.CompareAndSwap(head, c) {
			break
		}
	}
	if s.server.turns.Load() > 0 {
		return // flushed when the current turn ends
	}
	s.wake()
}

func (s *sender) wake() {
	select {
	case s.kick <- struct{}{}:
	default:
	}
}

// run flushes packets that were queued outside a turn or are being held for batching.
func (s *sender) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-s.server.done:
			return
		case <-s.kick:
		}
		if wait := s.last.Load() + s.hold.Load() - s.server.now(); wait > 0 {
			timer.Reset(time.Duration(wait))
			select {
			case <-s.server.done:
				return
			case <-timer.C:
			}
		}
		s.flush()
	}
}

// endTurn flushes the sender at the end of a turn. If packets are being held for batching, the run goroutine flushes
// them instead.
func (s *sender) endTurn() {
	switch {
	case s.ready.Load() == nil:
	case s.hold.Load() > 0:
		s.wake()
	default:
		s.flush()
	}
}

// writeChunks is the number of chunks written together. It is about what fits in one system call, so that the recorded
// send times are accurate.
const writeChunks = 32

// batch is the scratch space for one flush.
type batch struct {
	messages []udp.Message
	chunks   []*chunk
	packets  int
}

var batches = sync.Pool{New: func() any {
	return &batch{messages: make([]udp.Message, 0, 4*udp.MaxSegments)}
}}

// flush sends all queued packets, unless another goroutine is already doing so.
func (s *sender) flush() {
	for s.ready.Load() != nil && s.busy.CompareAndSwap(false, true) {
		b := batches.Get().(*batch)
		s.send(b)
		now := s.server.now()
		s.last.Store(now)
		if hold, changed := s.tuner.sent(b.packets, now); changed {
			s.hold.Store(hold)
		}
		b.packets = 0
		batches.Put(b)
		s.busy.Store(false)
	}
}

func (s *sender) send(b *batch) {
	for c := s.ready.Swap(nil); c != nil; {
		next := c.next // read before c can be queued again
		c.out.mu.Lock()
		at := c.out.first
		c.out.first, c.out.last, c.out.chunks, c.out.ready = nil, nil, 0, false
		c.out.mu.Unlock()
		_ = c.unit.Do(func() { b.add(c, at) })
		c = next
		if len(b.chunks) >= writeChunks {
			s.server.write(b)
		}
	}
	s.server.write(b)
}

// add adds a client's list of chunks to the batch. Chunks for a TCP or relayed client are written immediately.
func (b *batch) add(c *Client, at *chunk) {
	r := c.route.Load()
	for ; at != nil; at = at.next {
		if r.Over == nil {
			b.messages = at.messages(b.messages, r.To, r.local)
		} else {
			at.recordSent(c.server.now())
			at.writeEach(r)
		}
		b.packets += at.packets
		b.chunks = append(b.chunks, at)
	}
}

func (s *Server) write(b *batch) {
	if len(b.messages) > 0 {
		_ = s.writes.Do(func() {
			now := s.now()
			for _, c := range b.chunks {
				c.recordSent(now)
			}
			s.sockets[0].Write(b.messages)
		})
	}
	for i, c := range b.chunks {
		chunks.Put(c)
		b.chunks[i] = nil
	}
	clear(b.messages)
	b.messages, b.chunks = b.messages[:0], b.chunks[:0]
}
