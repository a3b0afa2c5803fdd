package link

import (
	"slices"
	"sync"

	"maille/relay"
	"maille/relay/fifo"

	linkpb "maille/proto/link"
)

// controlQueue holds the control messages that have not been written yet. It cannot overflow: each stream has one slot
// per kind of message, and a newer message replaces or extends the one in its slot. A peer that reads slowly therefore
// skips intermediate states but always receives the latest one.
type controlQueue struct {
	ready chan struct{} // capacity 1; signals that messages were added

	mu      sync.Mutex // guards the fields below
	streams map[controlKey]controlSlots
	order   fifo.Queue[controlKey] // keys of the streams map, oldest first
}

// controlKey identifies a stream. Each direction has its own handles.
type controlKey struct {
	handle   uint16
	outgoing bool
}

// controlSlots holds one stream's unwritten messages, in the order in which they are written.
type controlSlots [numSlots]*linkpb.Control

// Slots of an incoming stream. Closed is written first, because any message queued with it belongs to a later stream
// that reuses the handle.
const (
	slotClosed   = 0
	slotDemand   = slotClosed + 1
	slotKeyframe = slotDemand + 1                  // one per spatial layer
	slotResend   = slotKeyframe + relay.MaxSpatial // one per encoding
	numSlots     = slotResend + relay.MaxSpatial
)

// Slots of an outgoing stream.
const (
	slotOpened  = 0
	slotClock   = slotOpened + 1 // one per spatial layer
	slotStats   = slotClock + relay.MaxSpatial
	slotStalled = slotStats + 1
	slotEnd     = slotStalled + 1 // Ended or Refused
)

func (q *controlQueue) init() {
	q.ready, q.streams = make(chan struct{}, 1), make(map[controlKey]controlSlots)
}

// add queues a message and takes ownership of it. It never blocks.
func (q *controlQueue) add(c *linkpb.Control) {
	key, slot, ok := slotOf(c)
	if !ok {
		return
	}
	locked(&q.mu, func() {
		slots, queued := q.streams[key]
		slots.put(slot, c)
		q.streams[key] = slots
		if !queued {
			q.order.Push(key)
		}
	})
	select {
	case q.ready <- struct{}{}:
	default:
	}
}

// reuse discards the messages about an outgoing stream whose handle the peer has assigned to a new stream.
func (q *controlQueue) reuse(handle uint16) {
	key := controlKey{handle: handle, outgoing: true}
	q.mu.Lock()
	defer q.mu.Unlock()
	if _, queued := q.streams[key]; queued {
		q.streams[key] = controlSlots{}
	}
}

// pop removes the messages of the stream that has waited longest. Unused slots are nil.
func (q *controlQueue) pop() (slots controlSlots, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.order.Len() == 0 {
		return slots, false
	}
	key := q.order.Pop()
	slots = q.streams[key]
	delete(q.streams, key)
	return slots, true
}

// slotOf returns the stream and the slot of a message. ok is false for a layer that the peer would ignore.
func slotOf(c *linkpb.Control) (key controlKey, slot int, ok bool) {
	var handle, layer uint32
	switch b := c.Body.(type) {
	case *linkpb.Control_Closed:
		handle, slot = b.Closed.Handle, slotClosed
	case *linkpb.Control_Demand:
		handle, slot = b.Demand.Handle, slotDemand
	case *linkpb.Control_Keyframe:
		handle, slot, layer = b.Keyframe.Handle, slotKeyframe, b.Keyframe.Spatial
	case *linkpb.Control_Resend:
		handle, slot, layer = b.Resend.Handle, slotResend, b.Resend.Encoding
	case *linkpb.Control_Opened:
		handle, slot, key.outgoing = b.Opened.Handle, slotOpened, true
	case *linkpb.Control_Clock:
		handle, slot, layer, key.outgoing = b.Clock.Handle, slotClock, b.Clock.Spatial, true
	case *linkpb.Control_Stats:
		handle, slot, key.outgoing = b.Stats.Handle, slotStats, true
	case *linkpb.Control_Stalled:
		handle, slot, key.outgoing = b.Stalled.Handle, slotStalled, true
	case *linkpb.Control_Ended:
		handle, slot, key.outgoing = b.Ended.Handle, slotEnd, true
	case *linkpb.Control_Refused:
		handle, slot, key.outgoing = b.Refused.Handle, slotEnd, true
	default:
		panic("link: control message has no slot")
	}
	key.handle = uint16(handle)
	return key, slot + int(layer), layer < relay.MaxSpatial
}

// put stores a message in its slot, merging in any parts of the previous message that the new one does not replace.
func (s *controlSlots) put(slot int, c *linkpb.Control) {
	old := s[slot]
	switch b := c.Body.(type) {
	case *linkpb.Control_Closed:
		if s[slotDemand].GetDemand().GetTrack() != nil {
			c = old // the peer never learned of this stream
		}
		*s = controlSlots{}
	case *linkpb.Control_Demand:
		if b.Demand.Track == nil {
			b.Demand.Track = old.GetDemand().GetTrack()
		}
	case *linkpb.Control_Resend:
		if old != nil {
			seqs := slices.DeleteFunc(old.GetResend().Seqs, func(q uint32) bool { return slices.Contains(b.Resend.Seqs, q) })
			seqs = append(seqs, b.Resend.Seqs...)
			b.Resend.Seqs = seqs[max(len(seqs)-maxResend, 0):] // the oldest packets are the least likely to arrive in time
		}
	}
	s[slot] = c
}
