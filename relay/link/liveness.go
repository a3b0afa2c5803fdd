package link

import (
	"sync/atomic"
	"time"

	"maille/relay"
	"maille/relay/link/path"
)

// liveness knows whether the peer is alive, and how soon it answers.
type liveness struct {
	s *Session

	lastReceived atomic.Int64 // relay.Now when the newest packet arrived
	// outage is how long nothing had arrived when the first packet after an outage came, in
	// nanoseconds; 0 once recoverFromOutage has handled it.
	outage atomic.Int64
	// smoothedAnswer is the smoothed time until the peer answers a probe, in nanoseconds: the round
	// trip and the time that both processes need. It is 0 before the first answer.
	smoothedAnswer atomic.Int64
	// slowestAnswer is the longest recent time of a probe's answer, in nanoseconds. It decays
	// by an eighth with each faster answer.
	slowestAnswer atomic.Int64
	// suspectedSince is when a connection to the peer was reset, 0 if the peer is not suspected
	// to be dead.
	suspectedSince atomic.Int64
	// probeSentAt is when each of the latest probes left, by id modulo 16; 0 once it was
	// answered.
	probeSentAt [16]atomic.Int64

	// Only maintain touches the fields below.
	quicReceived  uint64 // packets that QUIC had received by quicCheckedAt
	quicCheckedAt int64
}

const (
	// A suspected peer has suspectTrips round trips and suspectSlack to answer.
	suspectTrips = 1.5
	// suspectSlack leaves time for two more probes and their answers.
	suspectSlack = 100 * time.Millisecond
	// A silence of outageAfter is an outage of the path and no random loss.
	outageAfter = int64(500 * time.Millisecond)
	// Reports arrive at least every 25 ms while media flows. After a silence of mayBeCutAfter
	// nothing is concluded about what the path carries.
	mayBeCutAfter = int64(120 * time.Millisecond)
)

// Suspect tells the session that the peer's process may have died, because a connection to it
// was reset. The session probes the peer at once and ends within a few round trips if no answer
// comes.
func (s *Session) Suspect() {
	s.liveness.suspectedSince.CompareAndSwap(0, relay.Now())
	s.wake()
}

// Quiet reports whether nothing has come from the peer for longer than random loss explains. The
// session goes on until downAfter.
func (s *Session) Quiet() bool { return relay.Now()-s.liveness.lastReceived.Load() > outageAfter }

// GiveUp ends the session with ErrSilent, for a caller that has another sign of the peer's failure.
func (s *Session) GiveUp() { s.fail(ErrSilent) }

// suspectTimeout returns how long a suspected peer has to answer, in nanoseconds.
func (l *liveness) suspectTimeout() int64 {
	answer := min(max(l.smoothedAnswer.Load(), l.slowestAnswer.Load()), int64(downAfter/2))
	return int64(suspectSlack) + int64(suspectTrips*float64(answer))
}

// checkQUICActivity counts any QUIC packet from the peer, such as an acknowledgement, as a sign
// of life. At 33 % loss all probes of a second may get lost, but hardly all packets. QUIC only
// has counters, so the packet is dated to the previous check.
func (l *liveness) checkQUICActivity(now int64) {
	if now-l.quicCheckedAt < int64(quietEvery) || now-l.lastReceived.Load() < int64(quietEvery) {
		return
	}
	came := l.s.conn.ConnectionStats().PacketsReceived
	if before := l.lastReceived.Load(); came > l.quicReceived && l.quicCheckedAt > before && l.lastReceived.CompareAndSwap(before, l.quicCheckedAt) {
		l.noteSilence(l.quicCheckedAt - before)
	}
	l.quicReceived, l.quicCheckedAt = came, now
}

// noteReceived records that a datagram arrived.
func (l *liveness) noteReceived(now int64) { l.noteSilence(now - l.lastReceived.Swap(now)) }

// noteSilence starts the recovery if the silence that has just ended was an outage.
func (l *liveness) noteSilence(silence int64) {
	if silence > outageAfter {
		l.outage.Store(silence)
		l.s.wake()
	}
}

// recoverFromOutage forgets the losses of an outage, which say nothing about what the path
// carries. paused is how long this process itself did not run, which is no outage.
func (s *Session) recoverFromOutage(paused int64) {
	if s.liveness.outage.Swap(0)-paused <= outageAfter {
		return
	}
	s.liveness.slowestAnswer.Store(0)
	s.queue.allowLate.Store(false)
	s.forgetLosses()
}

// forgetLosses makes the rate limit depend on later datagrams only.
func (s *Session) forgetLosses() {
	s.sent.Clear()
	s.trial = path.LossTrial{}
}

// mayBeCut reports whether the silence is so long that the path may be cut.
func (l *liveness) mayBeCut(now int64) bool { return now-l.lastReceived.Load() > mayBeCutAfter }

// handleEcho handles the answer to a probe. The answer time is smoothed by an eighth, as RFC
// 6298 smooths round trips.
func (l *liveness) handleEcho(id uint32, now int64) {
	at := l.probeSentAt[id%uint32(len(l.probeSentAt))].Swap(0)
	if at == 0 || now < at {
		return
	}
	if since := l.suspectedSince.Load(); since != 0 && at >= since {
		l.suspectedSince.CompareAndSwap(since, 0)
	}
	sample, old := now-at, l.smoothedAnswer.Load()
	l.noteSlowestAnswer(max(sample, l.slowestAnswer.Load()*7/8))
	if old == 0 {
		old = sample
	}
	l.smoothedAnswer.Store(old + (sample-old)/8)
}

// noteSlowestAnswer stores the slowest answer. While answers take much longer than the path
// alone, processors are busy, and video may wait longer in the queue.
func (l *liveness) noteSlowestAnswer(slowest int64) {
	l.slowestAnswer.Store(slowest)
	path := l.s.delay.rtt.Load()
	l.s.queue.allowLate.Store(path != 0 && slowest-path > busyFrom && l.s.sent.RateCap() == 0)
}

// ignorePause subtracts the time in which this process did not run from the peer's silence:
// packets that arrived in that time are still unread.
func (l *liveness) ignorePause(late, now int64) {
	if heard := l.lastReceived.Load(); heard < now {
		l.lastReceived.CompareAndSwap(heard, min(heard+late, now))
	}
}
