package link

import (
	"sync/atomic"
	"time"

	"maille/relay"
	"maille/relay/link/path"
)

// liveness tracks whether the peer is alive and how quickly it responds.
type liveness struct {
	s     *Session
	early overdueDetector

	lastReceived atomic.Int64 // arrival time of the last packet, on the relay.Now clock
	// outage is the duration of the outage that has just ended, in nanoseconds. recoverFromOutage resets it to 0.
	outage atomic.Int64
	// smoothedResponse is the smoothed probe response time in nanoseconds: the network RTT plus the processing time on
	// both nodes. It is 0 until the first reply arrives.
	smoothedResponse atomic.Int64
	// slowestResponse is the longest recent probe response time, in nanoseconds. It decays by an eighth with each
	// faster reply.
	slowestResponse atomic.Int64
	// suspectedSince is the time at which a connection to the peer was reset, or 0 if the peer is not suspected of
	// having crashed.
	suspectedSince atomic.Int64
	// probeSentAt holds the send times of recent probes, indexed by ID modulo 16. An entry is reset to 0 when the reply
	// arrives.
	probeSentAt [16]atomic.Int64

	// The fields below are accessed only by the maintain goroutine.
	quicReceived  uint64 // QUIC's received packet count at quicCheckedAt
	quicCheckedAt int64
}

const (
	// A suspected peer must reply within suspectTrips round trips plus suspectSlack.
	suspectTrips = 1.5
	// suspectSlack leaves time for two more probes and their replies.
	suspectSlack = 100 * time.Millisecond
	// Silence longer than outageThreshold indicates a network outage rather than random loss.
	outageThreshold = int64(500 * time.Millisecond)
	// While media is flowing, reports arrive at least every 25 ms. After possibleOutageThreshold of silence, no
	// conclusions are drawn about the path's capacity.
	possibleOutageThreshold = int64(120 * time.Millisecond)
)

// Suspect notifies the session that the peer's process may have crashed, because a connection to it was reset. The
// session probes the peer immediately and ends within a few round trips if nothing arrives.
func (s *Session) Suspect() {
	s.liveness.suspectedSince.CompareAndSwap(0, relay.Now())
	s.wake()
}

// Quiet reports whether the peer has been silent for longer than random loss can explain. The session stays up until
// downTimeout expires.
func (s *Session) Quiet() bool { return relay.Now()-s.liveness.silentSince() > outageThreshold }

// silentSince returns the start of the silence that skipped probes do not explain. It can be in the future.
func (l *liveness) silentSince() int64 {
	return max(l.lastReceived.Load(), l.s.idling.excusedUntil.Load())
}

// GiveUp ends the session with ErrSilent. It is for callers that have other evidence that the peer has failed.
func (s *Session) GiveUp() { s.fail(ErrSilent) }

// hasDied reports whether a suspected peer has shown no sign of life in time. The reply to a probe does not decide
// alone, because it can be lost, or be late on a new route.
func (l *liveness) hasDied(suspectedSince, now int64) bool {
	response := max(l.smoothedResponse.Load(), l.slowestResponse.Load())
	if response == 0 { // the session is new
		response = int64(l.s.conn.ConnectionStats().SmoothedRTT)
	}
	timeout := int64(suspectSlack) + int64(suspectTrips*float64(min(response, int64(downTimeout/2))))
	silent := now-max(suspectedSince, l.lastReceived.Load()) > timeout
	return silent && !l.s.endpoint.Answered(l.s.peer, downTimeout/2)
}

// checkQUICActivity treats any QUIC packet from the peer, such as an acknowledgement, as a sign of life. At 33% loss,
// all the probes sent in one second can be lost, but losing every packet is very unlikely. QUIC only exposes counters,
// so the packet is assumed to have arrived at the time of the previous check.
func (l *liveness) checkQUICActivity(now int64) {
	if now-l.quicCheckedAt < int64(quietProbeInterval) || now-l.lastReceived.Load() < int64(quietProbeInterval) {
		return
	}
	received := l.s.conn.ConnectionStats().PacketsReceived
	if before := l.lastReceived.Load(); received > l.quicReceived && l.quicCheckedAt > before && l.lastReceived.CompareAndSwap(before, l.quicCheckedAt) {
		if l.quicCheckedAt > l.early.probedAt.Load() {
			l.early.noteReceived(l.quicCheckedAt)
		}
		l.noteSilence(before, l.quicCheckedAt)
	}
	l.quicReceived, l.quicCheckedAt = received, now
}

// noteReceived records that a datagram arrived.
func (l *liveness) noteReceived(now int64) {
	l.noteSilence(l.lastReceived.Swap(now), now)
	if l.early.noteReceived(now) {
		l.s.wake()
	}
}

// watched reports whether a failure must be detected early. That is always so for a link with streams, because its nodes
// share a room and one of them must take over the other's clients. It costs no probes while media flows.
func (l *liveness) watched() bool {
	return l.early.watchers.Load() > 0 || l.s.incoming.count() > 0 || l.s.outgoing.count() > 0
}

// quietAt returns the time from which a silent peer is probed every quietProbeInterval.
func (l *liveness) quietAt() int64 {
	if l.watched() {
		return l.lastReceived.Load() + int64(quietProbeInterval)
	}
	return l.silentSince() + int64(quietThreshold)
}

// noteSilence starts the recovery if the silence that has just ended was an outage.
func (l *liveness) noteSilence(from, until int64) {
	if silence := until - max(from, l.s.idling.excusedUntil.Load()); silence > outageThreshold {
		l.outage.Store(silence)
		l.s.wake()
	}
}

// recoverFromOutage discards the loss statistics from an outage, which say nothing about the path's capacity. paused is
// how long this process was suspended, which does not count towards the outage.
func (s *Session) recoverFromOutage(paused int64) {
	if s.liveness.outage.Swap(0)-paused <= outageThreshold {
		return
	}
	s.liveness.slowestResponse.Store(0)
	s.queue.allowLate.Store(false)
	s.resetLossStats()
}

// resetLossStats discards the loss statistics, so that only future datagrams affect the rate limit.
func (s *Session) resetLossStats() {
	s.sent.Clear()
	s.trial = path.LossTrial{}
}

// outagePossible reports whether the peer has been silent for so long that the path may be down.
func (l *liveness) outagePossible(now int64) bool {
	return now-l.lastReceived.Load() > possibleOutageThreshold
}

// handleEcho handles a probe reply. The response time is smoothed with a gain of 1/8, like the RTT in RFC 6298.
func (l *liveness) handleEcho(id uint32, now int64) {
	at := l.probeSentAt[id%uint32(len(l.probeSentAt))].Swap(0)
	if at == 0 || now < at {
		return
	}
	if since := l.suspectedSince.Load(); since != 0 && at >= since {
		l.suspectedSince.CompareAndSwap(since, 0)
	}
	sample, old := now-at, l.smoothedResponse.Load()
	l.noteSlowestResponse(max(sample, l.slowestResponse.Load()*7/8))
	if old == 0 {
		old = sample
	}
	l.smoothedResponse.Store(old + (sample-old)/8)
}

// noteSlowestResponse updates slowestResponse. Responses that take much longer than the network RTT indicate CPU
// overload, in which case video is allowed to stay in the queue longer.
func (l *liveness) noteSlowestResponse(slowest int64) {
	l.slowestResponse.Store(slowest)
	path := l.s.delay.rtt.Load()
	l.s.queue.allowLate.Store(path != 0 && slowest-path > cpuBusyThreshold && l.s.sent.RateCap() == 0)
}

// ignorePause excludes the time during which this process was suspended from the peer's silent period, because packets
// that arrived during that time have not been read yet.
func (l *liveness) ignorePause(late, now int64) {
	if at := l.early.probedAt.Load(); at != 0 && !l.early.isOverdue() {
		l.early.probedAt.CompareAndSwap(at, min(at+late, now))
	}
	if heard := l.lastReceived.Load(); heard < now {
		l.lastReceived.CompareAndSwap(heard, min(heard+late, now))
	}
}
