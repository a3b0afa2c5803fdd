package link

import (
	"math"
	"sync/atomic"
	"time"
)

// Queues and budgets are sized by the traffic that the link has recently carried, so that they cover the same time at
// any rate. Each has a maximum, because the peer influences the rates.
const (
	// The send queue holds videoQueueTime of video. A packet takes 1.6 kB, so the maximum is about 55 MB, which is
	// reached at 1.25 Gbit/s. The tracks' ring buffers hold most of the same packets anyway.
	videoQueueTime                 = 250 * time.Millisecond
	minVideoQueued, maxVideoQueued = 2048, 32768
	// Older audio is useless (see maxAudioWait). The minimum is over a second from all speakers in a large room.
	audioQueueTime                 = 200 * time.Millisecond
	minAudioQueued, maxAudioQueued = 512, 8192
	// Repairs are at most a fifth of the traffic (see lookupTime).
	repairQueueTime                  = videoQueueTime / 5
	minRepairQueued, maxRepairQueued = 512, 8192
	// The receive queue holds datagrams that have been read but not yet processed: about 20 MB, divided among
	// the UDP flows. Each lane on the link port may hold its flow's whole share, because the peer may use only one.
	// Further datagrams are dropped and reported to the peer as lost.
	unprocessedTime                = 250 * time.Millisecond
	minUnprocessed, maxUnprocessed = 2048, 16384
	// In each second, the peer may trigger as many packet lookups as the link sends packets in lookupTime, which is
	// enough to repair 20% packet loss. The maximum costs about a third of a core.
	lookupTime                   = time.Second / 5
	minLookupRate, maxLookupRate = 8000, 100_000
	// rateHalfLife is how slowly a measured rate falls. A pause of the process lowers the rate just when the queues are
	// needed.
	rateHalfLife = 2 * time.Second
)

// peakRate is the recent peak of the rate at which a counter grows.
type peakRate struct {
	perSecond atomic.Uint64
	total     uint64 // the counter's value at the last update
}

func (r *peakRate) update(total uint64, passed time.Duration) {
	decayed := float64(r.perSecond.Load()) * math.Exp2(-float64(passed)/float64(rateHalfLife))
	r.perSecond.Store(uint64(max(decayed, math.Round(float64(total-r.total)/passed.Seconds()))))
	r.total = total
}

// during returns by how much the counter grows in d, clamped to the given range.
func (r *peakRate) during(d time.Duration, minimum, maximum int) int {
	return min(max(int(r.perSecond.Load()*uint64(d/time.Millisecond)/1000), minimum), maximum)
}

// rates measures a session's traffic. It is updated only by the maintain goroutine. The rate of sent packets is in
// queue.sendRate.
type rates struct {
	at        int64
	sent      peakRate // media datagrams
	sentBytes peakRate
	received  peakRate // authenticated media datagrams
}

// measureRates runs once per probe interval. It counts what was sent rather than what the peer requested, so the queues
// of a congested link stay short.
func (s *Session) measureRates(now int64) {
	r, passed := &s.rates, max(time.Duration(now-s.rates.at), probeInterval)
	r.at = now
	s.queue.sendRate.update(s.counters.sent.packets.Load(), passed)
	r.sent.update(s.counters.sent.datagrams.Load(), passed)
	r.sentBytes.update(s.counters.sent.bytes.Load(), passed)
	r.received.update(s.counters.received.datagrams.Load(), passed)
}

func (q *queue) videoLimit() int {
	return q.sendRate.during(videoQueueTime, minVideoQueued, maxVideoQueued)
}

func (q *queue) audioLimit() int {
	return q.sendRate.during(audioQueueTime, minAudioQueued, maxAudioQueued)
}

func (q *queue) repairLimit() int {
	return q.sendRate.during(repairQueueTime, minRepairQueued, maxRepairQueued)
}

func (s *Session) unprocessedLimit() int {
	return s.rates.received.during(unprocessedTime, minUnprocessed, maxUnprocessed)
}

func (s *Session) lookupRate() float64 {
	return float64(s.queue.sendRate.during(lookupTime, minLookupRate, maxLookupRate))
}
