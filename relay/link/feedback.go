package link

import (
	"math/bits"
	"slices"
	"sync"
	"time"

	"maille/relay"
	"maille/relay/wire"
)

// repairRequests requests lost packets from the peer.
type repairRequests struct {
	s *Session

	mu       sync.Mutex  // guards withGaps
	withGaps []*Upstream // streams with gaps to repair or NACKs to forward

	// The fields below are accessed only by the maintain goroutine.
	handled  []*Upstream
	repeated []repeatedRequest // sorted by send time
}

const (
	// Every repair request is repeated after repeatRequestDelay, because a lost request would cost another round trip,
	// which is too long for most video frames. The delay keeps one burst of loss from hitting both copies. Under high
	// loss a third copy follows after thirdRequestDelay, soon enough for the peer to treat it as a duplicate (see
	// minRepairInterval in package repair). At most maxRepeatedRequests copies are pending.
	repeatRequestDelay  = int64(5 * time.Millisecond)
	thirdRequestDelay   = int64(8 * time.Millisecond)
	maxRepeatedRequests = 32
)

// repeatedRequest is a repair request that is to be sent again.
type repeatedRequest struct {
	at int64
	b  []byte // allocated by newDatagram
}

// noteGap marks the stream as having a gap for requestDue to handle. It wakes the maintain goroutine even if the stream
// is already listed, because the new gap is due before those that wait for a repair.
func (r *repairRequests) noteGap(u *Upstream) {
	r.markGap(u)
	r.s.wake()
}

// markGap adds the stream to withGaps. It returns false if the stream was already listed.
func (r *repairRequests) markGap(u *Upstream) bool {
	if u.inGapList.Swap(true) {
		return false
	}
	r.mu.Lock()
	r.withGaps = append(r.withGaps, u)
	r.mu.Unlock()
	return true
}

// send sends a feedback datagram, bypassing the media queue.
func (s *Session) send(b []byte) { s.lanes.primary().trySend(b) }

// sendFeedback sends the reports and repair requests that are due. It returns the time at which it should be called
// again.
func (s *Session) sendFeedback(now int64) (next int64) {
	if next = s.arrivals.Due(now); next <= now {
		if s.delay.transit.Load() != 0 {
			s.delay.measure(s.lanes.primary(), now) // so that the peer has the current delay when it reads the report
		}
		base, late, list := s.arrivals.NextReport(now, s.reported)
		s.reported = list
		for len(list) > 0 {
			b, n := wire.AppendReport(newDatagram(), base, late, list)
			s.send(b)
			base, list = base+uint16(n), list[n:]
		}
		next = s.arrivals.Due(now)
	}
	return min(next, s.repairs.requestDue(now), s.repairs.sendAgain(now))
}

// sendAgain sends the repeated repair requests that are due.
func (r *repairRequests) sendAgain(now int64) (next int64) {
	for len(r.repeated) > 0 && r.repeated[0].at <= now {
		r.s.send(r.repeated[0].b)
		r.repeated = slices.Delete(r.repeated, 0, 1)
	}
	if len(r.repeated) == 0 {
		return relay.Never
	}
	return r.repeated[0].at
}

// request sends a repair request and schedules its repetitions.
func (r *repairRequests) request(gaps []wire.Gap, now int64) {
	b := wire.AppendAsk(newDatagram(), gaps)
	r.repeat(b, now+repeatRequestDelay)
	if r.s.sent.Loss() > copyAboveLoss {
		r.repeat(b, now+thirdRequestDelay)
	}
	for _, g := range gaps {
		r.s.counters.asks.Add(uint64(bits.OnesCount32(g.Mask)))
	}
	r.s.send(b)
}

// repeat schedules a copy of a repair request.
func (r *repairRequests) repeat(b []byte, at int64) {
	if len(r.repeated) == maxRepeatedRequests {
		return
	}
	i := len(r.repeated)
	for i > 0 && r.repeated[i-1].at > at {
		i--
	}
	r.repeated = slices.Insert(r.repeated, i, repeatedRequest{at, append(newDatagram(), b...)})
}

// requestDue requests all packets whose repair is due, in as few datagrams as possible.
func (r *repairRequests) requestDue(now int64) (next int64) {
	next = relay.Never
	var buf [wire.MaxGaps]wire.Gap
	gaps := buf[:0]
	flush := func() {
		if len(gaps) > 0 {
			r.request(gaps, now)
			gaps = gaps[:0]
		}
	}
	r.mu.Lock()
	r.handled, r.withGaps = r.withGaps, r.handled[:0]
	r.mu.Unlock()
	rtt, reordering := r.s.liveness.smoothedResponse.Load(), r.s.arrivals.RepairWait(now)
	for _, u := range r.handled {
		u.inGapList.Store(false)
		soonest := relay.Never
		for enc := range u.encodings {
			in := &u.encodings[enc]
			locked(&in.Mutex, func() {
				if in.Chain != nil {
					soonest = min(soonest, in.RequestDue(now, rtt, reordering, func(from uint16, mask uint32) {
						gaps = append(gaps, wire.Gap{Handle: u.handle, Encoding: uint8(enc), From: from, Mask: mask})
						if len(gaps) == cap(gaps) {
							flush()
						}
					}))
				}
				u.forwardNACKs(uint8(enc), in.Chain) // the repair chain may just have given up on a NACKed packet
			})
		}
		if soonest < relay.Never {
			r.markGap(u)
			next = min(next, soonest)
		}
	}
	clear(r.handled)
	flush()
	return next
}
