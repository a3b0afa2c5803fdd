package bwe

import (
	"time"

	"maille/relay/twcc"
)

const (
	// ProbeFor is the longest time for which a probe is sent. A policer lets a burst of a few
	// packets pass, so a probe must be longer. It ends earlier if a report shows a queue.
	ProbeFor = 200 * time.Millisecond
	// The rate of a probe is probeAbove times the wanted rate, because bitrates vary.
	probeAbove = 1.1
	// The rate of a probe is at most probeMost times the cap and, before the first overuse,
	// probeUsual times the average.
	probeMost  = 1.5
	probeUsual = 1.75
	// probeClimb replaces probeMost after a scout has passed.
	probeClimb = 2.5
	// A probe without reports fails after probeWithin.
	probeWithin = int64(time.Second)
	// A probe passes if it arrives at probePace of the rate at which it was sent, with a queue
	// below probeQueue and at most probeLoss.
	probePace  = 0.9
	probeQueue = 20e6
	probeLoss  = 0.1
	// A queue of up to probeExcused within probeDrain after a probe is no overuse. Otherwise probing
	// for the next layer would cost the present one.
	probeExcused = 120e6
	probeDrain   = int64(500 * time.Millisecond)
	// After a decrease there is no probe for probeCalm.
	probeCalm = int64(1500 * time.Millisecond)
	// The next probe is sent probeFirst after one that passed. After one that failed it is sent
	// after probeWait, and later each time up to probeLong.
	probeFirst = int64(300 * time.Millisecond)
	probeWait  = int64(2 * time.Second)
	probeLong  = int64(8 * time.Second)
	// If there is a decrease within probeTrust after a probe passed, its rate was too high. Then
	// probes stay below failedShare of it for failedFirst, and longer each time up to failedLong.
	// So a path that carries more again is used within fifteen seconds.
	probeTrust  = int64(5 * time.Second)
	failedFirst = int64(6 * time.Second)
	failedLong  = int64(10 * time.Second)
	failedShare = 0.85
	// If this share of the failed rate arrives without a queue, the path carries more again.
	failedRefuted = 0.85
	probeLeast    = 5 // packets
	// After maxUnanswered probes of which no packet arrived, no more are sent: some clients drop
	// packets of a stream that they do not know. The cap is then raised without probes.
	maxUnanswered = 3
)

// probe is one measurement: for a short time padding is sent beside the media, to test a higher
// rate.
type probe struct {
	active       bool
	rate         float64
	began, until int64   // when it is sent
	next         int64   // earliest time of the next probe
	wait         int64   // time after a failed probe
	passed       int64   // when the last probe passed, 0 if it failed
	proven       float64 // rate of the last probe that passed
	failed       failedRate

	packets, bytes      int
	lost, lostBytes     int
	sent, arrived       span
	firstSize, lastSize int
	before              float64 // queue before the probe
	late                int64   // lowest delay at its end
	over                bool    // a later packet was reported
}

// failedRate is the rate of a probe that passed, but that was too high afterwards.
type failedRate struct {
	rate        float64
	until, wait int64
}

// span is the time from the first to the last packet.
type span struct{ first, last int64 }

func (s *span) add(v int64, begins bool) {
	if begins {
		*s = span{v, v}
		return
	}
	s.first, s.last = min(s.first, v), max(s.last, v)
}

// Probe returns whether to start a probe now because the wanted rate is above the cap. Then media
// and padding together should be sent at the returned rate for ProbeFor.
func (s *Sender) Probe(now int64, want float64) (rate float64, due bool) {
	e, p := &s.estimate, &s.probe
	if s.unansweredProbes >= maxUnanswered {
		s.Assume(now, want)
		return 0, false
	}
	if !e.ready || p.active || s.scout.active || now < p.next || !e.queueIsShort() || want <= e.cap {
		return 0, false
	}
	step := probeMost
	if s.Climbing(now) {
		step = probeClimb
	} else if e.proof.overused && now-e.cutAt < probeCalm || e.cap < 0.95*e.capacity {
		return 0, false
	}
	rate = min(probeAbove*want, step*e.cap, e.proof.most)
	if !e.proof.overused { // the limit of the path is unknown
		rate = min(rate, max(probeUsual*e.average, probeMost*e.proof.start, probeMost*p.proven))
	}
	if now < p.failed.until {
		rate = min(rate, failedShare*p.failed.rate)
	}
	if rate <= e.cap {
		return 0, false
	}
	*p = probe{
		active: true, rate: rate, began: now, until: now + int64(ProbeFor), late: 1<<63 - 1,
		before: e.queue, wait: p.wait, passed: p.passed, proven: p.proven, failed: p.failed,
	}
	e.proof.probedUntil = p.until + probeDrain
	return rate, true
}

// Probing reports whether a probe continues. It ends when there is a queue.
func (s *Sender) Probing() bool { return s.probe.active && s.estimate.queue < probeQueue }

// Assume raises the cap towards a wanted rate without a probe, if none can be sent. It does so as
// rarely as Probe.
func (s *Sender) Assume(now int64, want float64) {
	e, p := &s.estimate, &s.probe
	if !e.ready || now < p.next || !e.queueIsShort() || want <= e.cap || now-e.cutAt < probeCalm {
		return
	}
	rate := min(want, stretch*e.cap)
	if now < p.failed.until {
		rate = min(rate, failedShare*p.failed.rate)
	}
	if rate > e.cap {
		s.pass(now, rate)
	}
	p.next = now + probeWait
}

func (p *probe) missing(k twcc.Packet) {
	if p.active && k.Sent >= p.began && k.Sent <= p.until {
		p.lost++
		p.lostBytes += k.Size
	}
}

func (p *probe) came(k twcc.Packet, at int64) {
	if !p.active || k.Sent < p.began {
		return
	}
	if k.Sent > p.until {
		p.over = true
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
	if k.Sent > p.began+2*(p.until-p.began)/3 {
		p.late = min(p.late, at-k.Sent)
	}
}

// evaluateProbe ends a probe after its reports have arrived.
func (s *Sender) evaluateProbe(now int64) {
	e, p := &s.estimate, &s.probe
	switch {
	case p.passed == 0:
	case e.proof.overused && e.cutAt > p.passed:
		b := &p.failed
		b.rate, b.wait = p.proven, min(max(2*b.wait, failedFirst), failedLong)
		b.until = now + b.wait
		p.passed = 0
	case now-p.passed > probeTrust:
		p.passed, p.wait = 0, 0
		if p.proven >= p.failed.rate {
			p.failed = failedRate{}
		}
	}
	if e.cutAt > s.scout.last {
		s.scout.contradict(now)
	}
	if p.failed.rate > 0 && e.queueIsShort() && e.average >= failedRefuted*p.failed.rate {
		p.failed = failedRate{}
	}
	if !p.active || !p.over && now-p.began < probeWithin {
		return
	}
	p.active = false
	if p.packets == 0 {
		s.unansweredProbes++
	}
	pace := rateOf(p.bytes-p.lastSize, p.sent)
	came := rateOf(p.bytes-p.firstSize, p.arrived)
	if p.packets < probeLeast || pace == 0 || came == 0 {
		s.fail(now)
		return
	}
	queue := float64(p.late-e.base.least()) - p.before - e.slack(pace)
	lost := float64(p.lost) / float64(p.lost+p.packets)
	if came >= probePace*pace && queue < probeQueue && lost <= probeLoss+s.loss.share {
		// The path also carried the packets that were lost at random.
		sent := float64(p.bytes+p.lostBytes) / float64(p.bytes)
		s.pass(now, min(0.95*pace, came)*sent)
		return
	}
	// A steep probe displaces other traffic, so its rate of arrival overstates the free capacity.
	if queue < congestedAt && !s.Climbing(p.began) && lost <= probeLoss+s.loss.share {
		e.raiseTo(failedShare * came) // lower than the probe, but perhaps more than before
	}
	s.fail(now)
}

func (s *Sender) pass(now int64, rate float64) {
	s.estimate.raiseTo(rate)
	s.probe.passed, s.probe.proven = now, rate
	if !s.Climbing(now) {
		s.probe.next = now + probeFirst
	}
}

func (s *Sender) fail(now int64) {
	s.scout.contradict(now)
	s.probe.passed = 0
	s.probe.wait = min(max(2*s.probe.wait, probeWait), probeLong)
	s.probe.next = now + s.probe.wait
}

func rateOf(bytes int, s span) float64 {
	if s.last <= s.first {
		return 0
	}
	return float64(bytes) / (float64(s.last-s.first) / 1e9)
}
