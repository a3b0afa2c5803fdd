package rtc

import (
	"sync"

	"maille/node/rtc/rtpio"
	"maille/relay"
	"maille/relay/fifo"
	"maille/relay/rewrite"
)

const (
	// copyInterval is the time between a packet and its redundant copy, in nanoseconds. Loss comes in bursts, so a copy
	// that follows immediately is often lost too.
	copyInterval = 20e6
	// copyQueueLimit limits the waiting copies. It is more than a client with 20% loss needs in one copyInterval.
	copyQueueLimit = 64
)

// copyQueue holds the redundant copies that a peer has yet to send. The packets stay in their tracks' buffers.
type copyQueue struct {
	mu      sync.Mutex // guards waiting; no other lock is taken while it is held
	waiting fifo.Queue[redundantCopy]
}

type redundantCopy struct {
	s     *Subscriber
	b     *binding
	out   rewrite.Out
	at    int64
	count int // this copy and those that follow it
}

// add returns false if the queue is full.
func (q *copyQueue) add(c redundantCopy) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.waiting.Len() == copyQueueLimit {
		return false
	}
	q.waiting.Push(c)
	return true
}

// next removes a copy that is due. If there is none, c.at is when to call it again.
func (q *copyQueue) next(now int64) (c redundantCopy, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.waiting.Len() == 0 {
		return redundantCopy{at: rtpio.Never}, false
	}
	if first := q.waiting.At(0); first.at > now {
		return *first, false
	}
	return q.waiting.Pop(), true
}

// scheduleCopies sends count copies of the packet that was just sent as o, copyInterval apart.
func (s *Subscriber) scheduleCopies(b *binding, o rewrite.Out, count int, now int64) {
	switch at := now + copyInterval; {
	case count <= 0 || b.rtx == 0:
	case s.peer.path.redundant.add(redundantCopy{s, b, o, at, count}):
		s.peer.jobs.copies.RunAt(at)
	default:
		s.drops.Add(relay.DropShed)
	}
}

// sendCopies sends the copies that are due.
func (c *pathToClient) sendCopies(now int64) (next int64) {
	for {
		due, ok := c.redundant.next(now)
		if !ok {
			return due.at
		}
		due.send(now)
	}
}

// send sends the copy, unless the repair budget is nearly spent. It does not count towards rewrite.MaxResends.
func (c redundantCopy) send(now int64) {
	s := c.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended || s.bound.Load() != c.b {
		return
	}
	p := s.lookup(c.out.Seq)
	if p == nil {
		return
	}
	defer p.Release()
	if s.state().repair.Take(s.repairCost(p), int64(s.bytes.Load()), repairRate, repairSpare) {
		s.send(&paced{s: s, b: c.b, p: p, out: c.out, marker: s.out.marked(p), retransmit: true})
		s.scheduleCopies(c.b, c.out, c.count-1, now)
	}
}
