package link

import (
	"cmp"
	"sync/atomic"
	"time"

	"maille/relay"
	"maille/relay/wire"
)

// A network path may drop non-QUIC UDP traffic or large packets. Each node therefore sends a full-size and a small
// connectivity check as direct datagrams, and switches media to direct datagrams only after the peer has answered one
// of them. Until then, media is sent in QUIC DATAGRAM frames.
const (
	// Checks are initially sent every checkInterval. If none is answered within directTimeout, the interval increases
	// to recheckInterval.
	checkInterval   = int64(50 * time.Millisecond)
	recheckInterval = int64(5 * time.Second)
	directTimeout   = int64(2 * time.Second)
	// If the full-size check is still unanswered fullTimeout after the first small check was answered, the path is
	// assumed to carry only small direct datagrams.
	fullTimeout = int64(500 * time.Millisecond)
	// The path is assumed to have started dropping direct datagrams if QUIC still works, but more than blockedThreshold
	// direct datagrams stay unacknowledged for blockedTimeout and the peer reports no arrivals.
	blockedTimeout   = int64(3 * time.Second)
	blockedThreshold = 50
	// smallDirect is the largest payload for which a direct datagram is no larger than a minimum-size QUIC packet.
	smallDirect = smallPacket - directOverhead
)

// directCheck determines whether the path carries direct datagrams, and up to what size.
type directCheck struct {
	smallPassed, fullPassed atomic.Bool // the peer answered this check

	// The fields below are accessed only by the maintain goroutine.
	startedAt, nextAt, smallPassedAt int64
	arrived, sent                    uint64 // datagram totals at the time of the latest report
	unansweredSince                  int64  // when the unacknowledged count exceeded blockedThreshold, or 0
}

// checkDirect switches media to direct datagrams once the path is known to carry them, limiting their size if the path
// drops full-size ones. It returns the time at which it should be called again.
func (s *Session) checkDirect(now int64) (next int64) {
	d := s.direct
	if d == nil || d.inUse.Load() {
		return relay.Never
	}
	c := &d.check
	c.startedAt = cmp.Or(c.startedAt, now)
	if c.smallPassedAt == 0 && c.smallPassed.Load() {
		c.smallPassedAt = now
	}
	full := c.fullPassed.Load()
	switch {
	case full || c.smallPassedAt != 0 && now-c.smallPassedAt >= fullTimeout:
		if !full {
			s.endpoint.log.Info("network path drops full-size datagrams; using smaller ones", "peer", s.peer)
		}
		d.small.Store(!full)
		d.inUse.Store(true)
		s.queue.wake()
		return relay.Never
	case now >= c.nextAt:
		c.nextAt = now + checkInterval
		if c.smallPassedAt == 0 && now-c.startedAt >= directTimeout {
			c.nextAt = now + recheckInterval
		}
		d.send(wire.AppendCheck(newDatagram(), false))
		d.send(wire.AppendCheck(newDatagram(), true))
	}
	return c.nextAt
}

// blocked reports whether the path has started dropping direct datagrams. arrived and sent are datagram totals since
// the start of the session.
func (c *directCheck) blocked(now int64, arrived, sent uint64) bool {
	switch {
	case arrived != c.arrived:
		c.arrived, c.sent, c.unansweredSince = arrived, sent, 0
	case sent-c.sent <= blockedThreshold:
	case c.unansweredSince == 0:
		c.unansweredSince = now
	default:
		return now-c.unansweredSince > blockedTimeout
	}
	return false
}

// stop switches media back to DATAGRAM frames and schedules periodic checks of whether direct datagrams work again.
func (d *direct) stop(now int64) {
	s := d.s
	s.endpoint.log.Info("network path drops direct datagrams; sending media over QUIC instead", "peer", s.peer)
	c := &d.check
	c.smallPassed.Store(false)
	c.fullPassed.Store(false)
	c.startedAt, c.nextAt, c.smallPassedAt, c.unansweredSince = now-directTimeout, now+recheckInterval, 0, 0
	d.inUse.Store(false)
	s.resetLossStats()
	s.queue.wake()
}

// isDirect reports whether media is being sent as direct datagrams.
func (s *Session) isDirect() bool { return s.direct != nil && s.direct.inUse.Load() }

// settledOnQUIC reports whether either node sends its media inside QUIC, other than during the initial checks.
func (s *Session) settledOnQUIC(now int64) bool {
	if s.direct == nil {
		return true
	}
	started := s.direct.check.startedAt
	return started != 0 && now-started >= directTimeout && (!s.isDirect() || s.mediaInQUIC.Load())
}

// send sends a feedback datagram, bypassing the media queue. A peer that receives no reports falls back to QUIC for its
// media. In that case feedback is sent over QUIC too, because the path to the peer may be dropping direct datagrams.
func (s *Session) send(b []byte) {
	if s.isDirect() && !s.mediaInQUIC.Load() {
		s.direct.send(b)
	} else {
		s.frames.trySend(b)
	}
}

// tuneDirect adjusts the rate limit based on the loss of direct datagrams. It runs once per probe interval.
func (s *Session) tuneDirect(now int64) {
	if !s.isDirect() {
		return
	}
	arrived := s.sent.Arrived.Load()
	if s.direct.check.blocked(now, arrived, s.counters.sent.datagrams.Load()) {
		s.direct.stop(now)
		return
	}
	s.direct.setAddress(s.conn.RemoteAddr())
	limit, lift := s.trial.Decide(now, arrived, s.sent.Lost.Load())
	switch {
	case limit:
		s.sent.LimitRate(now)
	case lift:
		s.sent.LiftLimit()
	}
}
