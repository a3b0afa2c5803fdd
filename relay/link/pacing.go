package link

import (
	"math"
	"time"

	"maille/relay/link/path"
	"maille/relay/wire"
)

const (
	// Without a rate limit, media is paced at minPace bytes per second or paceOverDemand times the peer's demand,
	// whichever is higher. Pacing spreads out large video frames, which would otherwise fill the bottleneck queue. It
	// never delays a packet by more than maxPaceWait seconds, even after the process has been paused.
	minPace        = 12.5e6
	paceOverDemand = 2
	maxPaceWait    = .002
	// The pacer's burst is one system call's worth of full datagrams, or what it sends in burstTime seconds, which
	// covers the bundler's shortest sleep.
	minPaceBurst = 48 * path.FullPacket
	burstTime    = .002
	// paceInterval is how often the pacing rate is adjusted to the demand.
	paceInterval = int64(5 * time.Millisecond)
	// Under a rate limit, a burst is limitedBurstTime of the rate, which makes up for a late timer, but at least
	// minBurst bytes.
	limitedBurstTime = 5 * time.Millisecond
	minBurst         = 4 * wire.MaxDatagram
)

// heldFor returns how many nanoseconds repairs and video must wait because of the link's rate limit or pacing. It
// returns 0 if they can be sent now.
func (b *bundler) heldFor(now int64) int64 {
	if held := b.limitWait(now); held > 0 {
		return held
	}
	if now-b.pacedAt >= paceInterval {
		demand := math.Float64frombits(b.s.counters.demand.Load())
		queued := float64(b.s.queue.count()) * path.FullPacket
		b.pacedAt = now
		b.pace.Set(max(minPace, paceOverDemand*demand, queued/maxPaceWait), max(minPaceBurst, demand*burstTime), now)
	}
	return b.pace.Wait(now)
}

// limitWait returns how long the link's rate limit delays repairs and video, or 0 if they can be sent now.
func (b *bundler) limitWait(now int64) int64 {
	rate := b.s.sent.RateCap()
	if b.s.queue.replaying.Load() > 0 {
		if pace := b.replayPace(); rate == 0 || pace < rate {
			rate = pace
		}
	}
	if rate == 0 {
		b.limiter = path.Limiter{}
		return 0
	}
	b.limiter.Set(rate, limitedBurst(rate, b.s.sent.Buffer()), now)
	return b.limiter.Wait(now)
}

// limitedBurst returns the burst size in bytes under a rate limit. It takes at most a third of a buffer that has
// overflowed, if the timer's resolution allows that.
func limitedBurst(rate float64, buffer time.Duration) float64 {
	if buffer == 0 || buffer > 3*limitedBurstTime {
		return max(minBurst, rate*limitedBurstTime.Seconds())
	}
	return max(wire.MaxDatagram, rate*max(buffer/3, time.Millisecond).Seconds())
}

// tryLimit finds out whether heavy loss is caused by the send rate. It runs once per probe interval.
func (s *Session) tryLimit(now int64) {
	s.sent.Expire(now)
	running := s.trial.Running()
	limit, lift := s.trial.Decide(now, s.sent.Arrived.Load(), s.sent.Lost.Load())
	switch {
	case limit:
		s.sent.LimitRate(now)
	case lift:
		s.sent.LiftLimit()
	case running && !s.trial.Running():
		s.sent.ConfirmLimit(now)
	}
}
