package stream

import (
	"sync"

	"maille/relay"
	"maille/relay/fault"
	"maille/relay/fifo"
)

// maxWaiting limits the packets queued per track: about 8 s at 4 Mbit/s, or 6 MiB of memory. When the queue is full,
// new packets are dropped, so that the queued ones stay contiguous.
const maxWaiting = 4096

// Tap is the relay.Sink of a recording. Push only ever waits briefly for the queue's lock.
type Tap struct {
	// unit keeps a panic from reaching the publisher's goroutine, which calls Push.
	unit *fault.Unit

	mu      sync.Mutex // guards the fields below
	packets fifo.Queue[*relay.Packet]
	clocks  [relay.MaxSpatial]relay.Clock
	dropped uint64
	ended   bool
}

// Push implements relay.Sink.
func (t *Tap) Push(p *relay.Packet) { _ = t.unit.Do(func() { t.push(p) }) }

func (t *Tap) push(p *relay.Packet) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended || t.packets.Len() >= maxWaiting {
		t.dropped++
		return
	}
	p.Retain()
	t.packets.Push(p)
}

// Clock implements relay.Sink.
func (t *Tap) Clock(c relay.Clock) {
	if c.Spatial >= relay.MaxSpatial {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.clocks[c.Spatial] = c
}

// Close implements relay.Sink.
func (t *Tap) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = true
}

// take returns the oldest packet, which the caller must release, or nil if there is none.
func (t *Tap) take() *relay.Packet {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.packets.Len() == 0 {
		return nil
	}
	return t.packets.Pop()
}

// clock returns the latest NTP/RTP timestamp pair of an encoding. Its NTP time is 0 if there is none.
func (t *Tap) clock(encoding uint8) relay.Clock {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.clocks[min(encoding, relay.MaxSpatial-1)]
}

func (t *Tap) isEnded() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.ended && t.packets.Len() == 0
}
