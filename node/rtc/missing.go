package rtc

import (
	"cmp"
	"slices"

	"maille/relay"
)

// A missing packet is first requested after a short wait for reordering, and then again after each round trip. After a
// few attempts, recovery is left to a keyframe. All lists in this file have a maximum size.

const (
	// gapWait is how long to wait for a reordered packet. Networks reorder packets within a few milliseconds.
	gapWait = 10 * 1e6 // nanoseconds
	// Requests for the same packet are one RTT apart, clamped to gapRetryMin and gapRetryMax, in nanoseconds.
	// gapRetryInterval is used until the RTT has been measured.
	gapRetryInterval, gapRetryMin, gapRetryMax = 80 * 1e6, 30 * 1e6, 250 * 1e6
	// gapTries limits the requests for one packet. After that, a keyframe is needed.
	gapTries = 8
	// maxGaps limits how many missing packets are tracked. Beyond that, they are abandoned and the stream continues.
	maxGaps = 128
)

// gapList tracks the missing packets of one stream. Unlike pion's NACK generator, it also accounts for retransmitted
// packets.
type gapList struct {
	started bool
	newest  uint16
	list    []request // oldest first
	rtt     int64     // time from request to retransmission in nanoseconds; 0 if unknown
	broken  bool      // a packet was abandoned since the last keyframe
	usesRTX bool      // retransmissions arrive on a separate stream
}

// request is a retransmission request for one missing packet.
type request struct {
	seq, origin uint16 // the subscriber's and the publisher's sequence number
	encoding    uint8
	tries       uint8
	next        int64 // when to send the next request
	opened      int64 // when the gap was detected
}

// due calls ask for each request that is due. It returns the list without the requests that have used up maxTries.
func due(list []request, now, interval int64, maxTries uint8, ask func(request)) []request {
	keep := list[:0]
	for _, r := range list {
		if r.next <= now {
			if r.tries == maxTries {
				continue
			}
			ask(r)
			r.tries++
			r.next = now + interval
		}
		keep = append(keep, r)
	}
	return keep
}

// Seen records a packet and reports whether it opened a new gap.
func (g *gapList) Seen(seq uint16, now int64) (opened bool) {
	ahead := int16(seq - g.newest)
	switch {
	case !g.started:
		g.started, g.newest = true, seq
	case ahead > 0:
		if int(ahead)-1+len(g.list) > maxGaps {
			g.GiveUp()
		} else {
			for missing := g.newest + 1; missing != seq; missing++ {
				g.list = append(g.list, request{seq: missing, next: now + gapWait, opened: now})
				opened = true
			}
		}
		g.newest = seq
	case ahead < 0:
		if i := slices.IndexFunc(g.list, func(r request) bool { return r.seq == seq }); i >= 0 {
			g.list = slices.Delete(g.list, i, i+1)
		}
	}
	return opened
}

// maxDropout is the largest jump in sequence numbers that counts as loss (RFC 3550 appendix A.1).
const maxDropout = 3000

// Count returns what a packet adds to the numbers of lost and expected packets. A reordered packet takes back its loss,
// but a retransmission does not. Call it before Seen.
func (g *gapList) Count(seq uint16, rtx bool) (lost, expected int64) {
	g.usesRTX = g.usesRTX || rtx
	switch ahead := int64(int16(seq - g.newest)); {
	case !g.started || ahead > maxDropout:
		return 0, 1
	case ahead > 0:
		return ahead - 1, ahead
	case !rtx && slices.ContainsFunc(g.list, func(r request) bool { return r.seq == seq && (r.tries == 0 || g.usesRTX) }):
		return -1, 0
	}
	return 0, 0
}

// Retransmitted updates the RTT estimate. Call it before Seen. The retransmission may be the response to a later
// request than the first, so high samples get little weight.
func (g *gapList) Retransmitted(seq uint16, now int64) {
	i := slices.IndexFunc(g.list, func(r request) bool { return r.seq == seq })
	if i < 0 || g.list[i].tries == 0 {
		return
	}
	took := now - g.list[i].opened - gapWait
	if g.rtt == 0 || took < g.rtt {
		g.rtt = took
	}
	g.rtt += (took - g.rtt) / 16
}

// Keyframe forgets the missing packets that precede the start of a keyframe, since no decoder needs them.
func (g *gapList) Keyframe(seq uint16) {
	g.list = slices.DeleteFunc(g.list, func(r request) bool { return int16(r.seq-seq) < 0 })
	g.broken = false
}

// GiveUp abandons all packets that are currently missing.
func (g *gapList) GiveUp() { g.list, g.broken = g.list[:0], true }

// Due returns the packets to request now. more is false once no packets are missing. queue is the current queueing
// delay in nanoseconds.
func (g *gapList) Due(now, queue int64) (seqs []uint16, more bool) {
	interval := min(max(cmp.Or(g.rtt, gapRetryInterval)+queue, gapRetryMin), gapRetryMax)
	before := len(g.list)
	g.list = due(g.list, now, interval, gapTries, func(r request) { seqs = append(seqs, r.seq) })
	g.broken = g.broken || len(g.list) < before
	return seqs, len(g.list) > 0
}

// Distant reports whether repairs take so long that the wait for reordering can turn one into a freeze.
func (g *gapList) Distant() bool { return g.rtt >= protectRTT }

// Repeat returns the packets to request on every check from a publisher that retransmits a packet only once per round
// trip. A lost NACK then costs one check instead of a round trip, and so does a retry that the publisher ignores because
// its own RTT estimate is longer. A long list indicates an outage or congestion, and is not repeated.
func (g *gapList) Repeat() (seqs []uint16) {
	if len(g.list) >= burstLoss {
		return nil
	}
	for _, r := range g.list {
		if r.tries > 0 || g.Distant() {
			seqs = append(seqs, r.seq)
		}
	}
	return seqs
}

const (
	// pendingDelay is how long this node waits before it requests a packet upstream, so that the hop that lost the
	// packet can repair it first.
	pendingDelay = 30 * 1e6 // nanoseconds
	// pendingRetryInterval is the time between upstream requests for a packet, about one RTT to a distant region.
	pendingRetryInterval = 120 * 1e6 // nanoseconds
	pendingTries         = 3
	// maxPending limits the pending packets. It exceeds the number that a client NACKs before it gives up and requests
	// a keyframe.
	maxPending = 128
)

// pendingList holds the packets that a client has NACKed but this node has not received. Each is sent when it arrives.
type pendingList struct{ list []request } // oldest first

func (q *pendingList) Len() int { return len(q.list) }

// Add records that the client requested a packet. Repeated requests are ignored.
func (q *pendingList) Add(seq uint16, encoding uint8, origin uint16, now int64) {
	if slices.ContainsFunc(q.list, func(r request) bool { return r.seq == seq }) {
		return
	}
	if len(q.list) == maxPending {
		q.list = slices.Delete(q.list, 0, 1)
	}
	q.list = append(q.list, request{seq: seq, origin: origin, encoding: encoding, next: now + pendingDelay})
}

// Came removes a packet that has arrived. If the packet was pending, it returns the client's sequence number for it.
func (q *pendingList) Came(encoding uint8, origin uint16) (seq uint16, ok bool) {
	for i := range q.list {
		if m := q.list[i]; m.origin == origin && m.encoding == encoding {
			q.list = slices.Delete(q.list, i, i+1)
			return m.seq, true
		}
	}
	return 0, false
}

// Due returns the publisher's sequence numbers to request now, by encoding.
func (q *pendingList) Due(now int64) (ask [relay.MaxSpatial][]uint16) {
	q.list = due(q.list, now, pendingRetryInterval, pendingTries, func(r request) {
		ask[r.encoding] = append(ask[r.encoding], r.origin)
	})
	return ask
}

const (
	// maxRecentSends limits the remembered packets. It covers those sent during one round trip, for which a NACK may
	// already be in flight.
	maxRecentSends = 32
	// For up to one RTT after a packet is sent, NACKs can arrive that the client sent before it received the packet.
	// crossDefaultRTT applies until the RTT is known.
	crossDefaultRTT = 50 * 1e6  // nanoseconds
	crossMaxRTT     = 300 * 1e6 // nanoseconds
)

// recentSends remembers packets that were sent late or retransmitted, in order to ignore NACKs that were already in
// flight.
type recentSends struct{ list []recentSend } // oldest first

type recentSend struct {
	seq uint16
	at  int64
}

func (l *recentSends) Add(seq uint16, now int64) {
	if len(l.list) == maxRecentSends {
		l.list = slices.Delete(l.list, 0, 1)
	}
	l.list = append(l.list, recentSend{seq, now})
}

// Crossing reports whether seq was sent less than one RTT ago. rtt is 0 if unknown.
func (l *recentSends) Crossing(seq uint16, now, rtt int64) bool {
	if rtt == 0 {
		rtt = crossDefaultRTT
	}
	rtt = min(rtt-rtt/8, crossMaxRTT) // clients repeat a NACK after one RTT
	return slices.ContainsFunc(l.list, func(s recentSend) bool { return s.seq == seq && now-s.at < rtt })
}
