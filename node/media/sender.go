package media

import (
	"sync"
	"sync/atomic"
	"time"

	"maille/relay/udp"
)

// sender sends to a share of the clients. Only one goroutine at a time sends for it, so that the packets of a client
// keep their order.
type sender struct {
	server *Server
	ready  atomic.Pointer[Client] // those with packets to send, linked by Client.next
	busy   atomic.Bool            // somebody sends
	kick   chan struct{}          // something is ready that nobody else sends

	rounds rounds // belongs to who has busy
	hold   atomic.Int64
	last   atomic.Int64 // when packets left
}

func newSender(s *Server) *sender { return &sender{server: s, kick: make(chan struct{}, 1)} }

// rounds finds out how long packets wait for more to the same client, in nanoseconds: a system call for each costs a busy
// node most of its time, and an idle one has that. It is pure.
type rounds struct {
	began   int64
	packets int
}

const (
	// A sender with fewer than fewPackets in a second lets all leave at once. With manyPackets, which are a twentieth of what a
	// processor can send, they wait for longestHold.
	fewPackets, manyPackets = 5000, 15000
	longestHold             = int64(4 * time.Millisecond)
	roundsEvery             = int64(100 * time.Millisecond)
)

// sent counts packets that leave. It returns how long the next ones wait, false if that stays as it is.
func (r *rounds) sent(packets int, now int64) (hold int64, changed bool) {
	r.packets += packets
	passed := now - r.began
	if passed < roundsEvery {
		return 0, false
	}
	rate := int64(r.packets) * int64(time.Second) / passed
	r.began, r.packets = now, 0
	return min(max(rate-fewPackets, 0)*longestHold/(manyPackets-fewPackets), longestHold), true
}

// leave unlocks the outbox and sees to it that it is emptied.
func (c *Client) leave() {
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
		return // its reader flushes
	}
	s.wake()
}

func (s *sender) wake() {
	select {
	case s.kick <- struct{}{}:
	default:
	}
}

// run sends what became ready outside of a turn, or waits for more.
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

// end is called when a turn ends.
func (s *sender) end() {
	switch {
	case s.ready.Load() == nil:
	case s.hold.Load() > 0:
		s.wake()
	default:
		s.flush()
	}
}

// writeChunks is how many chunks are written together: about what one system call takes, so that they leave when
// their history says.
const writeChunks = 32

// batch is what one call of flush needs.
type batch struct {
	messages []udp.Message
	chunks   []*chunk
	packets  int
}

var batches = sync.Pool{New: func() any {
	return &batch{messages: make([]udp.Message, 0, 4*udp.MaxSegments)}
}}

// flush sends what waits, unless another goroutine does.
func (s *sender) flush() {
	for s.ready.Load() != nil && s.busy.CompareAndSwap(false, true) {
		b := batches.Get().(*batch)
		s.send(b)
		now := s.server.now()
		s.last.Store(now)
		if hold, changed := s.rounds.sent(b.packets, now); changed {
			s.hold.Store(hold)
		}
		b.packets = 0
		batches.Put(b)
		s.busy.Store(false)
	}
}

func (s *sender) send(b *batch) {
	for c := s.ready.Swap(nil); c != nil; {
		next := c.next // before it can become ready again
		c.out.mu.Lock()
		at := c.out.first
		c.out.first, c.out.last, c.out.chunks, c.out.ready = nil, nil, 0, false
		c.out.mu.Unlock()
		r := c.route.Load()
		for ; at != nil; at = at.next {
			if r.Over == nil {
				b.messages = at.messages(b.messages, r.To, r.own)
			} else {
				at.leaves(s.server.now())
				at.over(r)
			}
			b.packets += at.packets
			b.chunks = append(b.chunks, at)
		}
		c = next
		if len(b.chunks) >= writeChunks {
			s.server.write(b)
		}
	}
	s.server.write(b)
}

func (s *Server) write(b *batch) {
	if len(b.messages) > 0 {
		now := s.now()
		for _, c := range b.chunks {
			c.leaves(now)
		}
		s.sockets[0].Write(b.messages)
	}
	for i, c := range b.chunks {
		chunks.Put(c)
		b.chunks[i] = nil
	}
	clear(b.messages)
	b.messages, b.chunks = b.messages[:0], b.chunks[:0]
}
