package mediaio

import "time"

const (
	// historySize limits the packets of a stream that can be retransmitted. It is a power of two.
	historySize = 1024
	// historyTimeout is the age from which a packet may be forgotten. It is longer than any server waits for one.
	historyTimeout = 5 * time.Second
	// resendInterval is the minimum time between two retransmissions of a packet, which absorbs duplicated NACKs.
	resendInterval = 5 * time.Millisecond
)

// history holds the latest packets of a stream, unencrypted. Their indexes must be consecutive. The zero value is
// empty.
type history struct {
	ring        []sentPacket // by index, modulo its length
	first, next uint64       // half-open range of the indexes in ring
}

type sentPacket struct {
	data             []byte
	sentAt, resentAt int64 // Unix ns
}

func (h *history) at(index uint64) *sentPacket { return &h.ring[index&uint64(len(h.ring)-1)] }

// add copies a packet. After a jump in the indexes, it forgets the earlier packets.
func (h *history) add(index uint64, packet []byte, now int64) {
	if index != h.next {
		h.first, h.next = index, index
	}
	if n := len(h.ring); h.next-h.first == uint64(n) {
		if n == historySize || n > 0 && now-h.at(h.first).sentAt > int64(historyTimeout) {
			h.first++
		} else {
			h.grow()
		}
	}
	p := h.at(index)
	p.data, p.sentAt, p.resentAt = append(p.data[:0], packet...), now, 0
	h.next++
}

func (h *history) grow() {
	old := *h
	h.ring = make([]sentPacket, max(2*len(old.ring), 1))
	for index := h.first; index < h.next; index++ {
		*h.at(index) = *old.at(index)
	}
}

// expire frees the packets of a paused stream. Every camera sends its high encodings until the server pauses them, and
// they would then be most of the heap that the garbage collector has to mark.
func (h *history) expire(now int64) {
	if h.first < h.next && now-h.at(h.next-1).sentAt > int64(historyTimeout) {
		*h = history{}
	}
}

// resend returns a packet that is to be retransmitted, or nil if it is unknown or has just been retransmitted.
func (h *history) resend(index uint64, now int64) []byte {
	if index < h.first || index >= h.next || now-h.at(index).resentAt < int64(resendInterval) {
		return nil
	}
	p := h.at(index)
	p.resentAt = now
	return p.data
}
