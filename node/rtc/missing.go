package rtc

import (
	"cmp"
	"slices"

	"maille/relay"
)

// What is missing is asked for after it had time to be merely late, again after a round trip, and a few
// times only: what that does not bring, a keyframe must. All lists are bounded.

const (
	// gapWait is how long a packet may just be late: paths reorder within a few milliseconds.
	gapWait = 10 * 1e6 // nanoseconds
	// Requests for one packet are a round trip apart, within these limits in nanoseconds. Until it is
	// measured, the round trip is gapAgain.
	gapAgain, gapAgainMin, gapAgainMax = 80 * 1e6, 30 * 1e6, 250 * 1e6
	// gapTries limits the requests for one packet. After that it takes a keyframe.
	gapTries = 8
	// maxGaps bounds what is missing at once. The stream continues behind a larger hole.
	maxGaps = 128
)

// gapList finds what is missing in one stream. Unlike pion's generator it counts repaired packets, too.
type gapList struct {
	begun  bool
	newest uint16
	list   []request // oldest first
	rtt    int64     // from a request to its retransmission in nanoseconds, 0 if unknown
	broken bool      // a packet since the last keyframe was given up
}

// request is for a packet that is missing.
type request struct {
	seq, origin uint16 // the numbers of the client that misses it, and of its publisher
	encoding    uint8
	tries       uint8
	next        int64 // when to ask (again)
	opened      int64 // when the gap was seen
}

// due calls ask for each request that is to be made now, and returns the list without those made most times.
func due(list []request, now, again int64, most uint8, ask func(request)) []request {
	keep := list[:0]
	for _, r := range list {
		if r.next <= now {
			if r.tries == most {
				continue
			}
			ask(r)
			r.tries++
			r.next = now + again
		}
		keep = append(keep, r)
	}
	return keep
}

// Seen notes a packet, true when it leaves packets missing before it.
func (g *gapList) Seen(seq uint16, now int64) (opened bool) {
	ahead := int16(seq - g.newest)
	switch {
	case !g.begun:
		g.begun, g.newest = true, seq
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

// Retransmitted measures the round trip; call it before Seen. The retransmission may answer a later
// request than the first, so long times count little.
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

// Keyframe forgets the packets before the first one of a keyframe, which no decoder needs.
func (g *gapList) Keyframe(seq uint16) {
	g.list = slices.DeleteFunc(g.list, func(r request) bool { return int16(r.seq-seq) < 0 })
	g.broken = false
}

// GiveUp stops asking for what is missing now.
func (g *gapList) GiveUp() { g.list, g.broken = g.list[:0], true }

// Due returns the packets to request now; more is false when nothing is missing any more. queue is the
// present delay by congestion in nanoseconds.
func (g *gapList) Due(now, queue int64) (seqs []uint16, more bool) {
	again := min(max(cmp.Or(g.rtt, gapAgain)+queue, gapAgainMin), gapAgainMax)
	before := len(g.list)
	g.list = due(g.list, now, again, gapTries, func(r request) { seqs = append(seqs, r.seq) })
	g.broken = g.broken || len(g.list) < before
	return seqs, len(g.list) > 0
}

const (
	// pendingAfter is how long a packet that this node misses too is left to the hop that lost it.
	pendingAfter = 30 * 1e6 // nanoseconds
	// pendingAgain spaces the requests for what that did not bring: a round trip to a far region.
	pendingAgain = 120 * 1e6 // nanoseconds
	pendingTries = 3
	// maxPending is more than a client asks for at once before it gives up and wants a keyframe.
	maxPending = 128
)

// pendingList is what a client asked for that this node has not got: it is answered when it comes.
type pendingList struct{ list []request } // oldest first

func (q *pendingList) Len() int { return len(q.list) }

// Add notes that the client asked for a packet at the time now, unless it has asked for it before.
func (q *pendingList) Add(seq uint16, encoding uint8, origin uint16, now int64) {
	if slices.ContainsFunc(q.list, func(r request) bool { return r.seq == seq }) {
		return
	}
	if len(q.list) == maxPending {
		q.list = slices.Delete(q.list, 0, 1)
	}
	q.list = append(q.list, request{seq: seq, origin: origin, encoding: encoding, next: now + pendingAfter})
}

// Came takes a packet out, and tells the client's number of it if it was waited for.
func (q *pendingList) Came(encoding uint8, origin uint16) (seq uint16, ok bool) {
	for i := range q.list {
		if m := q.list[i]; m.origin == origin && m.encoding == encoding {
			q.list = slices.Delete(q.list, i, i+1)
			return m.seq, true
		}
	}
	return 0, false
}

// Due returns the publisher's numbers to ask for now, by encoding.
func (q *pendingList) Due(now int64) (ask [relay.MaxSpatial][]uint16) {
	q.list = due(q.list, now, pendingAgain, pendingTries, func(r request) {
		ask[r.encoding] = append(ask[r.encoding], r.origin)
	})
	return ask
}

const (
	// maxSettled covers the packets that cross with a request on one round trip.
	maxSettled = 32
	// Requests cross with their answer within a round trip, or before it is known crossUnknown.
	crossUnknown = 50 * 1e6  // nanoseconds
	crossMost    = 300 * 1e6 // nanoseconds
)

// settledList remembers what was sent late or again: a request that comes now was sent before.
type settledList struct{ list []settled } // oldest first

type settled struct {
	seq uint16
	at  int64
}

func (l *settledList) Add(seq uint16, now int64) {
	if len(l.list) == maxSettled {
		l.list = slices.Delete(l.list, 0, 1)
	}
	l.list = append(l.list, settled{seq, now})
}

// Crossing reports whether seq was sent less than a round trip ago; rtt is 0 if it is not known.
func (l *settledList) Crossing(seq uint16, now, rtt int64) bool {
	if rtt == 0 {
		rtt = crossUnknown
	}
	rtt = min(rtt-rtt/8, crossMost) // a repeated request is sent after one round trip
	return slices.ContainsFunc(l.list, func(s settled) bool { return s.seq == seq && now-s.at < rtt })
}
