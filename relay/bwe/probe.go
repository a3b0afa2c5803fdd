package bwe

import (
	"time"

	"maille/relay/twcc"
)

const (
	// ProbeFor is the maximum duration of a probe. A probe must last longer than the short burst that a traffic policer
	// lets through. The probe ends early if a report shows queueing.
	ProbeFor = 200 * time.Millisecond
	// A probe is sent at probeMargin times the target rate, because bitrates fluctuate.
	probeMargin = 1.1
	// The probe rate is limited to probeMaxGain times the cap and, before the first overuse, to probeAverageGain times
	// the average receive rate.
	probeMaxGain     = 1.5
	probeAverageGain = 1.75
	// probeClimbGain replaces probeMaxGain after a scout has detected increased capacity.
	probeClimbGain = 2.5
	// A probe fails if no feedback arrives within probeTimeout.
	probeTimeout = int64(time.Second)
	// A probe succeeds if its receive rate is at least probePace times its send rate, the queueing delay stays below
	// probeQueue, and the loss is at most probeLoss.
	probePace  = 0.9
	probeQueue = 20e6
	probeLoss  = 0.1
	// A queueing delay of up to probeQueueTolerance does not count as overuse if it occurs within probeDrain after a
	// probe. Otherwise, probing for a higher layer could cause a downgrade from the current layer.
	probeQueueTolerance = 120e6
	probeDrain          = int64(500 * time.Millisecond)
	// No probe is sent for probeHoldoff after a rate decrease.
	probeHoldoff = int64(1500 * time.Millisecond)
	// The delay before the next probe is probeInterval after a success. After a failure it starts at probeMinBackoff
	// and doubles with each further failure, up to probeMaxBackoff.
	probeInterval   = int64(300 * time.Millisecond)
	probeMinBackoff = int64(2 * time.Second)
	probeMaxBackoff = int64(8 * time.Second)
	// A rate decrease within probeConfirmTime of a successful probe means that the probed rate was too high. Later
	// probes then stay below failedShare times that rate for a backoff period, which starts at failedMinBackoff and
	// doubles each time up to failedMaxBackoff. Bandwidth that becomes available again is therefore used within fifteen
	// seconds.
	probeConfirmTime = int64(5 * time.Second)
	failedMinBackoff = int64(6 * time.Second)
	failedMaxBackoff = int64(10 * time.Second)
	failedShare      = 0.85
	// The path is considered to have recovered if it delivers failedRecoveryShare times the failed rate without
	// queueing.
	failedRecoveryShare = 0.85
	probeMinPackets     = 5
	// Probing stops after maxUnanswered probes in which no packet was received, because some clients drop packets from
	// unknown streams. The cap is then raised without probes.
	maxUnanswered = 3
)

// probe is a bandwidth probe, which briefly sends padding alongside the media to test a higher rate.
type probe struct {
	active       bool
	rate         float64
	start, until int64   // period in which the probe is sent
	next         int64   // earliest time of the next probe
	wait         int64   // current backoff after a failed probe
	passed       int64   // when the last probe succeeded; 0 if it failed
	proven       float64 // rate of the last successful probe
	failed       failedRate

	packets, bytes      int
	lost, lostBytes     int
	sent, arrived       span
	firstSize, lastSize int
	queueBefore         float64 // queueing delay before the probe
	endDelay            int64   // minimum delay in the last third of the probe
	done                bool    // feedback has arrived for a packet sent after the probe
}

// failedRate is a rate that was probed successfully but then turned out to be too high.
type failedRate struct {
	rate        float64
	until, wait int64
}

// span is the time from the first to the last packet.
type span struct{ first, last int64 }

func (s *span) add(v int64, isFirst bool) {
	if isFirst {
		*s = span{v, v}
		return
	}
	s.first, s.last = min(s.first, v), max(s.last, v)
}

// Probe reports whether a probe should start now because the target rate want exceeds the cap. If so, the caller should
// send media and padding at a combined rate of rate for ProbeFor.
func (s *Sender) Probe(now int64, want float64) (rate float64, due bool) {
	e, p := &s.estimate, &s.probe
	if s.unansweredProbes >= maxUnanswered {
		s.Assume(now, want)
		return 0, false
	}
	if !e.ready || p.active || s.scout.active || now < p.next || !e.queueIsShort() || want <= e.cap {
		return 0, false
	}
	step := probeMaxGain
	if s.Climbing(now) {
		step = probeClimbGain
	} else if e.client.overused && now-e.cutAt < probeHoldoff || e.cap < 0.95*e.capacity {
		return 0, false
	}
	rate = min(probeMargin*want, step*e.cap, e.client.maxRate)
	if !e.client.overused { // the capacity is still unknown
		rate = min(rate, max(probeAverageGain*e.average, probeMaxGain*e.client.start, probeMaxGain*p.proven))
	}
	if now < p.failed.until {
		rate = min(rate, failedShare*p.failed.rate)
	}
	if rate <= e.cap {
		return 0, false
	}
	*p = probe{
		active: true, rate: rate, start: now, until: now + int64(ProbeFor), endDelay: 1<<63 - 1,
		queueBefore: e.queue, wait: p.wait, passed: p.passed, proven: p.proven, failed: p.failed,
	}
	e.client.probedUntil = p.until + probeDrain
	return rate, true
}

// Probing reports whether a probe is in progress. A probe stops as soon as a queue builds up.
func (s *Sender) Probing() bool { return s.probe.active && s.estimate.queue < probeQueue }

// Assume raises the cap towards the target rate want without probing, for use when no probe can be sent. It is
// rate-limited in the same way as Probe.
func (s *Sender) Assume(now int64, want float64) {
	e, p := &s.estimate, &s.probe
	if !e.ready || now < p.next || !e.queueIsShort() || want <= e.cap || now-e.cutAt < probeHoldoff {
		return
	}
	rate := min(want, steadyGain*e.cap)
	if now < p.failed.until {
		rate = min(rate, failedShare*p.failed.rate)
	}
	if rate > e.cap {
		s.pass(now, rate)
	}
	p.next = now + probeMinBackoff
}

func (p *probe) onLost(k twcc.Packet) {
	if p.active && k.Sent >= p.start && k.Sent <= p.until {
		p.lost++
		p.lostBytes += k.Size
	}
}

func (p *probe) onReceived(k twcc.Packet, at int64) {
	if !p.active || k.Sent < p.start {
		return
	}
	if k.Sent > p.until {
		p.done = true
		return
	}
	if p.packets == 0 || at < p.arrived.first {
		p.firstSize = k.Size
	}
	if p.packets == 0 || k.Sent >= p.sent.last {
		p.lastSize = k.Size
	}
	p.sent.add(k.Sent, p.packets == 0)
	p.arrived.add(at, p.packets == 0)
	p.packets++
	p.bytes += k.Size
	if k.Sent > p.start+2*(p.until-p.start)/3 {
		p.endDelay = min(p.endDelay, at-k.Sent)
	}
}

// evaluateProbe finishes the active probe once its feedback has arrived.
func (s *Sender) evaluateProbe(now int64) {
	e, p := &s.estimate, &s.probe
	switch {
	case p.passed == 0:
	case e.client.overused && e.cutAt > p.passed:
		b := &p.failed
		b.rate, b.wait = p.proven, min(max(2*b.wait, failedMinBackoff), failedMaxBackoff)
		b.until = now + b.wait
		p.passed = 0
	case now-p.passed > probeConfirmTime:
		p.passed, p.wait = 0, 0
		if p.proven >= p.failed.rate {
			p.failed = failedRate{}
		}
	}
	if e.cutAt > s.scout.last {
		s.scout.onCongestion(now)
	}
	if p.failed.rate > 0 && e.queueIsShort() && e.average >= failedRecoveryShare*p.failed.rate {
		p.failed = failedRate{}
	}
	if !p.active || !p.done && now-p.start < probeTimeout {
		return
	}
	p.active = false
	if p.packets == 0 {
		s.unansweredProbes++
	}
	pace := rateOf(p.bytes-p.lastSize, p.sent)
	received := rateOf(p.bytes-p.firstSize, p.arrived)
	if p.packets < probeMinPackets || pace == 0 || received == 0 {
		s.fail(now)
		return
	}
	queue := float64(p.endDelay-e.base.minimum()) - p.queueBefore - e.slack(pace)
	lost := float64(p.lost) / float64(p.lost+p.packets)
	if received >= probePace*pace && queue < probeQueue && lost <= probeLoss+s.loss.share {
		// Randomly lost packets also count towards the rate that the path can carry.
		sent := float64(p.bytes+p.lostBytes) / float64(p.bytes)
		s.pass(now, min(0.95*pace, received)*sent)
		return
	}
	// An aggressive probe displaces cross traffic, so its receive rate overstates the spare capacity.
	if queue < congestedQueue && !s.Climbing(p.start) && lost <= probeLoss+s.loss.share {
		e.raiseTo(failedShare * received) // below the probed rate, but possibly above the current cap
	}
	s.fail(now)
}

func (s *Sender) pass(now int64, rate float64) {
	s.estimate.raiseTo(rate)
	s.probe.passed, s.probe.proven = now, rate
	if !s.Climbing(now) {
		s.probe.next = now + probeInterval
	}
}

func (s *Sender) fail(now int64) {
	s.scout.onCongestion(now)
	s.probe.passed = 0
	s.probe.wait = min(max(2*s.probe.wait, probeMinBackoff), probeMaxBackoff)
	s.probe.next = now + s.probe.wait
}

func rateOf(bytes int, s span) float64 {
	if s.last <= s.first {
		return 0
	}
	return float64(bytes) / (float64(s.last-s.first) / 1e9)
}
