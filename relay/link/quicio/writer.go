package quicio

import (
	"sync"
	"time"

	"maille/relay"
	"maille/relay/udp"
)

const (
	// maxBatchSize, in bytes, is where a writer starts to block quic-go, and thereby the link's queue.
	maxBatchSize = 64 << 10
	// maxOfferedSize, in bytes, is where offer drops packets. It is 16 ms at 2 Gbit/s.
	maxOfferedSize = 4 << 20
	// A write that takes longer than maxStampError was interrupted, so the time at which its packets left is unknown.
	maxStampError = int64(2 * time.Millisecond)
)

// writer sends the packets that accumulate during one system call with the next.
type writer struct {
	udp *udp.Socket

	mu      sync.Mutex // guards the fields below
	changed sync.Cond  // the batch is no longer empty or full, or the writer has closed
	next    batch
	closed  bool
}

type batch struct {
	b        []byte
	messages []udp.Message // they point into b
	stamps   []pendingStamp
}

type pendingStamp struct {
	to     *remote
	packet uint64
}

// add copies a header and a packet into the next batch. to is nil if nothing has been received from that address.
func (w *writer) add(header []byte, m udp.Message, to *remote) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.next.b) >= maxBatchSize && !w.closed {
		w.changed.Wait()
	}
	if !w.closed {
		w.append(header, m, to)
	}
}

// offer is like add, but returns false instead of waiting.
func (w *writer) offer(header []byte, m udp.Message) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed || len(w.next.b) >= maxOfferedSize {
		return false
	}
	w.append(header, m, nil)
	return true
}

// append is called with mu held.
func (w *writer) append(header []byte, m udp.Message, to *remote) {
	if len(w.next.b) == 0 {
		w.changed.Broadcast()
	}
	w.next.add(header, m, to)
}

func (b *batch) add(header []byte, m udp.Message, to *remote) {
	start, packet := len(b.b), m.B
	b.b = append(append(b.b, header...), packet...)
	m.B, m.Size = b.b[start:], len(b.b)-start
	if n := len(b.messages); n > 0 && canJoin(&b.messages[n-1], &m) {
		last := &b.messages[n-1]
		last.B = b.b[start-len(last.B):]
		return
	}
	b.messages = append(b.messages, m)
	if n := len(b.stamps); to != nil && isShortHeader(packet) && (n == 0 || b.stamps[n-1].to != to) {
		b.stamps = append(b.stamps, pendingStamp{to, packetID(packet)})
	}
}

// canJoin reports whether a packet can be appended to the previous message as another UDP_SEGMENT segment. All segments
// but the last must be the same size.
func canJoin(before, m *udp.Message) bool {
	return m.Size <= before.Size && m.To == before.To && m.From == before.From && len(before.B)%before.Size == 0
}

// run sends batches until the writer has been closed and is empty.
func (w *writer) run() {
	var sending batch
	for w.take(&sending) {
		start := relay.Now()
		w.udp.Write(sending.messages)
		if relay.Now()-start > maxStampError {
			continue
		}
		for _, s := range sending.stamps {
			s.to.mu.Lock()
			s.to.lastSent = Stamp{s.packet, start}
			s.to.mu.Unlock()
		}
	}
}

// take exchanges a batch that has been sent for the next one.
func (w *writer) take(b *batch) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.next.b) == 0 && !w.closed {
		w.changed.Wait()
	}
	*b, w.next = w.next, batch{b.b[:0], b.messages[:0], b.stamps[:0]}
	w.changed.Broadcast()
	return len(b.b) > 0
}

func (w *writer) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	w.changed.Broadcast()
}
