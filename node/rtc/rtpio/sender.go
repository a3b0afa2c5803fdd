package rtpio

import (
	"sync"
	"sync/atomic"

	"maille/relay/udp"
)

// sender sends the packets of a shard's clients. Only one goroutine at a time flushes it, which keeps each client's
// packets in order.
type sender struct {
	server *Server
	queue  udp.Queue
	ready  atomic.Pointer[Client] // clients with queued packets, linked by Client.next
	busy   atomic.Bool            // a goroutine is flushing
	sent   atomic.Int64           // packets since the shard last ran

	packets, bytes atomic.Uint64 // since the last call of Server.Pressure
}

// End unlocks the outbox that Begin locked, and makes sure that it will be flushed.
func (c *Client) End() {
	shard, first := c.shard.Load(), !c.out.ready
	c.out.ready = true
	c.out.mu.Unlock()
	if !first {
		return
	}
	for {
		head := shard.sender.ready.Load()
		c.next = head
		if shard.sender.ready.CompareAndSwap(head, c) {
			break
		}
	}
	shard.notify()
}

// writeChunks is the number of chunks written together. It is about what fits in one system call, so that the recorded
// send times are accurate.
const writeChunks = 32

// batch is the scratch space for one flush.
type batch struct {
	messages []udp.Message
	chunks   []*chunk
	packets  int
	bytes    int
}

var batches = sync.Pool{New: func() any {
	return &batch{messages: make([]udp.Message, 0, 4*udp.MaxSegments)}
}}

// flush sends all queued packets, unless another goroutine is already doing so.
func (s *sender) flush() {
	for s.ready.Load() != nil && s.busy.CompareAndSwap(false, true) {
		b := batches.Get().(*batch)
		s.send(b)
		s.sent.Add(int64(b.packets))
		s.packets.Add(uint64(b.packets))
		s.bytes.Add(uint64(b.bytes))
		b.packets, b.bytes = 0, 0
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
			s.write(b)
		}
	}
	s.write(b)
}

// add adds a client's list of chunks to the batch. Chunks for a TCP or relayed client are written immediately.
func (b *batch) add(c *Client, at *chunk) {
	r := c.route.Load()
	for ; at != nil; at = at.next {
		if r.Over == nil {
			b.messages = at.messages(b.messages, r.To, r.Local)
		} else {
			at.recordSent(c.server.now())
			at.writeEach(r)
		}
		b.packets += at.packets
		b.bytes += at.n
		b.chunks = append(b.chunks, at)
	}
}

func (s *sender) write(b *batch) {
	if len(b.messages) > 0 {
		_ = s.server.writes.Do(func() {
			now := s.server.now()
			for _, c := range b.chunks {
				c.recordSent(now)
			}
			s.queue.Write(b.messages)
		})
	}
	for i, c := range b.chunks {
		chunks.Put(c)
		b.chunks[i] = nil
	}
	clear(b.messages)
	b.messages, b.chunks = b.messages[:0], b.chunks[:0]
}
