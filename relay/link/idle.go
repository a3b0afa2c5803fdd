package link

import (
	"sync/atomic"
	"time"

	"maille/relay"
)

// Every node has a link to every other, so a large cluster's probes grow with the square of its nodes. A link that
// nothing depends on therefore skips most probes, and counts each skipped one as answered. The peer need not know,
// because it answers probes at any rate and sends its own.

const (
	// idleProbeInterval replaces probeInterval on an idle link, whose failure is detected later by the difference.
	idleProbeInterval = time.Second
	// inUseTimeout is how long MarkInUse keeps a link from being idle. Rooms exchange messages several times as often.
	// It also applies to a new link, which must first measure its RTT.
	inUseTimeout = 15 * time.Second
)

// idling decides which probes a session skips.
type idling struct {
	usedAt atomic.Int64 // the last call of MarkInUse
	// excusedUntil is when the reply to the last skipped probe would have arrived. Silence counts from then.
	excusedUntil atomic.Int64

	// The fields below are accessed only by the maintain goroutine.
	skipped       int   // since the last probe
	awaitingSince int64 // when the first probe since the last reply was sent
}

// MarkInUse makes the session detect a failure as fast as possible for the next 15 s, whatever Config.MayIdle says.
func (s *Session) MarkInUse() { s.idling.usedAt.Store(relay.Now()) }

// Unprobed reports whether the session would be Quiet if it had not skipped probes. The peer may then be alive or not.
func (s *Session) Unprobed() bool {
	return relay.Now()-s.liveness.lastReceived.Load() > outageThreshold && !s.Quiet()
}

func (s *Session) idle(now int64) bool {
	mayIdle := s.endpoint.cfg.MayIdle
	return mayIdle != nil && now-s.idling.usedAt.Load() > int64(inUseTimeout) && !s.liveness.watched() &&
		s.liveness.suspectedSince.Load() == 0 && mayIdle(s.peer)
}

// skipProbe reports whether the probe that is due is skipped. If not, the caller must send it.
func (s *Session) skipProbe(idle bool, now int64) bool {
	i, response := &s.idling, s.liveness.smoothedResponse.Load()
	answered := s.lanes.control.echoedAt.Load() >= i.awaitingSince
	if idle && i.skipped+1 < int(idleProbeInterval/probeInterval) && (answered || now-i.awaitingSince <= response) {
		i.skipped++
		i.excusedUntil.Store(now + response)
		return true
	}
	if i.skipped = 0; answered {
		i.awaitingSince = now
	}
	return false
}
