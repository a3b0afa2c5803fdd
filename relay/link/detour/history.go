package detour

import (
	"slices"

	"maille/relay"
)

// historySize is how many pings are remembered for each route: lossWindow at fastInterval, and those in flight.
const historySize = 88

// size is that of a ping, in bytes.
type size int

const small, large size = pingSize, largePingSize

// probe is a kind of ping.
type probe struct {
	Route
	size size
}

// history holds the latest pings of one kind, oldest first.
type history struct {
	pings []sample
	rtt   int64 // of the latest reply, in nanoseconds
}

type sample struct {
	nonce      uint64
	sentAt     int64
	answeredAt int64 // 0 without a reply
}

func (h *history) add(nonce uint64, now int64) {
	if len(h.pings) == historySize {
		h.pings = append(h.pings[:0], h.pings[1:]...)
	}
	h.pings = append(h.pings, sample{nonce: nonce, sentAt: now})
}

// answer records a reply, and returns when its ping was sent.
func (h *history) answer(nonce uint64, now int64) (sentAt int64, ok bool) {
	for i := range h.pings {
		if p := &h.pings[i]; p.nonce == nonce && p.answeredAt == 0 {
			p.answeredAt, h.rtt = now, now-p.sentAt
			return p.sentAt, true
		}
	}
	return 0, false
}

// latest returns a view of the newest n pings.
func (h *history) latest(n int) *history { return &history{h.pings[max(len(h.pings)-n, 0):], h.rtt} }

// count returns how many of the pings sent after from, up to and including to, were and were not answered.
func (h *history) count(from, to int64) (answered, missed int) {
	for _, p := range h.pings {
		switch {
		case p.sentAt <= from || p.sentAt > to:
		case p.answeredAt != 0:
			answered++
		default:
			missed++
		}
	}
	return answered, missed
}

// share returns the fraction of pings that were missed.
func share(missed, answered int) float64 { return float64(missed) / float64(max(missed+answered, 1)) }

// lastAnswered returns when the newest answered ping was sent, or never.
func (h *history) lastAnswered() int64 { return h.answeredBy(relay.Never) }

// answeredBy is like lastAnswered, but ignores the replies after the given time.
func (h *history) answeredBy(at int64) int64 {
	for _, p := range slices.Backward(h.pings) {
		if p.answeredAt != 0 && p.answeredAt <= at {
			return p.sentAt
		}
	}
	return never
}

// settled returns the send time up to which a ping without a reply is lost. usualRTT applies until the first reply.
func (h *history) settled(now, usualRTT int64) int64 {
	if h.rtt != 0 {
		usualRTT = h.rtt
	}
	return now - usualRTT*3/2 - fastInterval
}
