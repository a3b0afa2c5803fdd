package repair

import (
	"time"

	"maille/relay"
)

const (
	// These sizes match the track's ring buffer, from which repairs are sent.
	videoHistory = 1024
	audioHistory = 256
	// minRepairInterval is the minimum time between two repairs of the same packet. The peer sends duplicates of each
	// request within 8 ms, and a new request only after a round trip plus 10 ms.
	minRepairInterval = 9 * time.Millisecond
	// The SSRC is repeated every ssrcInterval packets, so that a receiver that missed it recovers quickly.
	ssrcInterval = 32
	// A new SSRC is sent with each of its first ssrcAnnouncements packets, which outlast a burst of loss. A receiver
	// that learns it later sees the stream restart in the middle of a GOP.
	ssrcAnnouncements = 32
)

// History records which packets of one encoding were sent on this link. The wire frame of each packet carries the
// sequence number of the previous packet (wire.Frame.Prev), which lets the receiver detect losses.
type History struct {
	slots     []sentPacket
	last      uint16
	started   bool
	ssrc      uint32
	sinceSSRC int // packets since a frame last carried the SSRC
	announced int // packets of this SSRC, counted up to one more than ssrcAnnouncements
}

type sentPacket struct {
	seq, prev  uint16
	repairs    uint8
	hasPrev    bool
	valid      bool
	repairedAt uint16 // time of the last repair, in milliseconds
}

func NewHistory(kind relay.Kind) *History {
	if kind == relay.Audio {
		return &History{slots: make([]sentPacket, audioHistory)}
	}
	return &History{slots: make([]sentPacket, videoHistory)}
}

func (h *History) slot(seq uint16) *sentPacket { return &h.slots[int(seq)%len(h.slots)] }

// Note records that a packet was sent. It returns the previously sent sequence number and whether the frame should
// include the SSRC.
func (h *History) Note(seq uint16, ssrc uint32, keyframe bool) (prev uint16, hasPrev, sendSSRC bool) {
	prev, hasPrev = h.last, h.started
	*h.slot(seq) = sentPacket{seq: seq, prev: prev, hasPrev: hasPrev, valid: true}
	h.sinceSSRC++
	if ssrc != h.ssrc {
		h.announced = 0
	}
	h.announced = min(h.announced, ssrcAnnouncements) + 1
	sendSSRC = h.announcing() || keyframe || h.sinceSSRC >= ssrcInterval
	if sendSSRC {
		h.sinceSSRC = 0
	}
	h.last, h.started, h.ssrc = seq, true, ssrc
	return prev, hasPrev, sendSSRC
}

// MayRepair reports whether a packet was sent and may be retransmitted now. If so, it counts the retransmission.
func (h *History) MayRepair(seq uint16, now int64) bool {
	s := h.slot(seq)
	if !s.valid || s.seq != seq || s.repairs >= maxRequests {
		return false
	}
	tick := uint16(now / int64(time.Millisecond))
	if s.repairs > 0 && tick-s.repairedAt < uint16(minRepairInterval/time.Millisecond) {
		return false
	}
	s.repairs++
	s.repairedAt = tick
	return true
}

// Previous returns the sequence number that was sent before seq.
func (h *History) Previous(seq uint16) (prev uint16, ok bool) {
	s := h.slot(seq)
	if !s.valid || s.seq != seq {
		return 0, false
	}
	return s.prev, s.hasPrev
}

func (h *History) announcing() bool { return h.announced <= ssrcAnnouncements }

// DeferSSRC makes the next packet carry the SSRC. It reports whether the latest one may go without it.
func (h *History) DeferSSRC() bool {
	h.sinceSSRC = ssrcInterval
	return !h.announcing()
}
