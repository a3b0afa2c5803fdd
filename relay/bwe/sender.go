package bwe

import (
	"math"
	"time"

	"maille/relay/twcc"
)

const (
	// senderStart is a client's initial cap. It is high enough for the first video frames of a small meeting, and low
	// enough for any connection that is usable for video calls.
	senderStart = 300_000
	// senderMin is the minimum cap for video. Audio is not limited.
	senderMin = 6_000
	// senderMax is the maximum cap, regardless of what a client reports.
	senderMax = 8_000_000
	// maxSamples is the capacity of the largest sample buffer that is reused for the next report.
	maxSamples = 512
	// If no feedback arrives at all, the initial cap is lifted after firstReportTimeout.
	firstReportTimeout = int64(2 * time.Second)
	// A client sends feedback at least every 250 ms while it is receiving packets. If none arrives for reportTimeout,
	// the cap is multiplied by silentShare.
	reportTimeout = int64(1500 * time.Millisecond)
	silentShare   = 0.7
	// The queue is assumed to have drained once nothing has been sent for idleTimeout.
	idleTimeout = int64(400 * time.Millisecond)
	// When the loss exceeds heavyLoss, sending two copies of each retransmission is not enough, because every few
	// seconds both copies are lost.
	heavyLoss = 0.07
	// When the loss exceeds steadyLoss, a frame loses its last packet every few seconds.
	steadyLoss = 0.012
)

// Sender estimates the bandwidth to one client from its transport-wide congestion control (TWCC) feedback. It allows
// only rates that the path has already delivered, either as media or in a probe. It is not safe for concurrent use,
// except for History.Sent.
type Sender struct {
	History twcc.History

	estimate         Estimator
	blind            *lossOnly // nil unless Blind was called
	reader           twcc.Reader
	samples          []Sample
	loss             lossMeter
	run              lossRun
	suspended        suspended
	probe            probe
	scout            scout
	first            int64 // time of the first call to Budget
	lastReport       int64 // time of the last report that listed a received packet
	reportDue        int64 // when the wait for a report started; 0 if none is expected
	sent             uint64
	unansweredProbes int // consecutive probes in which no packet was received

	lost, reported int64 // see TakeLoss
}

// NewSender returns an estimator for a new path.
func NewSender() *Sender {
	return &Sender{
		estimate: Estimator{client: clientState{start: senderStart, minRate: senderMin, maxRate: senderMax}},
		loss:     newLossMeter(repairableLoss),
	}
}

// Feedback processes a TWCC report. b is the part of the RTCP packet after the SSRCs. Entries for packets that were
// never sent are ignored. If Feedback returns an error, the whole report was ignored.
func (s *Sender) Feedback(now int64, b []byte) error {
	if err := s.reader.Reset(b); err != nil {
		return err
	}
	s.samples = s.samples[:0]
	r := &s.reader
	for r.Next() {
		if !r.Received {
			if p, ok := s.History.Missing(r.Seq, now); ok {
				if s.countsForLoss(p) {
					s.run.add(p)
				}
				s.probe.onLost(p)
				if !p.Probe {
					s.lost, s.reported = s.lost+1, s.reported+1
				}
			}
			continue
		}
		p, ok := s.History.Received(r.Seq, now)
		if !ok {
			continue
		}
		switch {
		case p.Probe:
			s.unansweredProbes = 0
		case p.Lost:
			s.lost--
		default:
			s.reported++
		}
		if s.countsForLoss(p) {
			s.loss.onReceived(p.Lost, s.run.end(p))
		}
		s.probe.onReceived(p, r.At)
		s.scout.onReceived(p, r.At)
		s.samples = append(s.samples, Sample{Sent: p.Sent, Arrived: r.At, Size: p.Size})
	}
	s.estimate.Report(now, s.loss.share, s.samples)
	if len(s.samples) > 0 {
		s.lastReport, s.reportDue = now, 0
		s.resume()
	}
	if cap(s.samples) > maxSamples {
		s.samples = nil
	}
	s.reactToLoss(now)
	s.evaluateProbe(now)
	s.evaluateScout(now)
	return nil
}

// countsForLoss reports whether a packet is included in the loss measurement. Packets sent before the last rate
// decrease took effect are excluded, because the queue may have been full. Probe packets are excluded if the client is
// dropping them.
func (s *Sender) countsForLoss(p twcc.Packet) bool {
	return p.Sent >= s.estimate.ignoreUntil && (!p.Probe || s.unansweredProbes == 0)
}

// reactToLoss lowers the cap in response to loss that occurs without queueing.
func (s *Sender) reactToLoss(now int64) {
	switch s.loss.evaluate(now) {
	case lossHigh:
		s.estimate.Limit(now)
		s.estimate.client.overused = true
		s.estimate.cap = max(s.estimate.cap*maxCutFactor, senderMin)
	case lossUnrelated:
		if !s.estimate.exceeded() {
			s.estimate.raiseTo(0.9 * s.estimate.bestAverage)
		}
	}
}

// Budget returns the rate available for video, in bytes per second, once the current queue has drained. It is infinite
// if the client sends no feedback.
func (s *Sender) Budget(now int64) float64 {
	if s.first == 0 {
		s.first = now
	}
	switch {
	case s.estimate.ready:
		return s.estimate.sustainedCap()
	case s.blind != nil:
		return s.blind.budget()
	case now-s.first > firstReportTimeout:
		return math.Inf(1)
	}
	return senderStart
}

// Pace returns the current pacing rate for video in bytes per second. It returns 0, meaning unlimited, until the path
// first becomes congested. The rate is below Budget while there is a queue. It is above Budget during a probe, when
// retransmissions need headroom, and after the capacity has increased.
func (s *Sender) Pace(now int64) float64 {
	if !s.estimate.ready || !s.estimate.client.overused {
		return 0
	}
	pace := s.estimate.cap
	if s.scout.recovered && !s.probe.active && s.probe.start >= s.scout.last {
		pace *= recoveryPace
	} else if copies := s.Copies(); copies > 1 {
		pace *= 1 + float64(copies)*min(s.loss.share, repairableLoss)
	}
	if s.Probing() && now <= s.probe.until {
		return max(pace, s.probe.rate)
	}
	return pace
}

// Copies returns how many copies of each retransmission to send. A lost retransmission costs another round trip, which
// freezes the video. Extra copies help only with random loss, and would make congestion worse.
func (s *Sender) Copies() int {
	e := &s.estimate
	switch {
	case !e.ready || !e.queueIsShort() || e.client.overused && s.lastReport-e.cutAt < probeHoldoff:
		return 1
	case s.loss.recent < heavyLoss:
		return 2
	}
	return 3
}

// Lossy reports whether the path loses packets steadily without being congested.
func (s *Sender) Lossy() bool { return s.loss.recent > steadyLoss && s.Copies() > 1 }

// Tick must be called about every 250 ms. sent is a running total of everything sent, in any unit. If it increases but
// no feedback arrives, Tick lowers the cap. If it stops increasing, Tick eventually assumes that the queue has drained.
func (s *Sender) Tick(now int64, sent uint64) {
	quiet := sent == s.sent
	s.sent = sent
	s.evaluateProbe(now)
	s.evaluateScout(now)
	switch {
	case s.lastReport == 0:
	case quiet && now-s.lastReport > idleTimeout:
		s.reportDue = 0
		s.estimate.idle()
	case !quiet && s.reportDue == 0:
		s.reportDue = now
	case s.reportDue != 0 && now-s.reportDue > reportTimeout:
		s.backOff()
		s.reportDue = now - reportTimeout/2
	}
}

// Blind marks the client as not supporting TWCC feedback. The estimate is then based on Lost and Remb.
func (s *Sender) Blind() {
	if s.blind == nil {
		s.blind = &lossOnly{loss: newLossMeter(lossLimit)}
	}
}

// Lost processes an RTCP receiver report (RFC 3550 section 6.4.2) for video. expected and lost are the packet counts
// since the previous report, and rate is the send rate in bytes per second. Lost has no effect unless Blind has been
// called.
func (s *Sender) Lost(now int64, expected, lost int, rate float64) {
	if s.blind != nil && !s.estimate.ready {
		s.blind.report(now, expected, lost, rate)
	}
}

// Reports reports whether any TWCC feedback has arrived.
func (s *Sender) Reports() bool { return s.estimate.ready }

// Narrow reports whether the path has ever been congested.
func (s *Sender) Narrow() bool { return s.estimate.client.overused }

// Queue returns the queueing delay on the path.
func (s *Sender) Queue() time.Duration { return s.estimate.Queue() }

// Delivered returns the receive rate in bytes per second.
func (s *Sender) Delivered() float64 { return s.estimate.Delivered() }

// Loss returns the fraction of packets lost recently, from 0 to 1.
func (s *Sender) Loss() float64 {
	if s.blind != nil && !s.estimate.ready {
		return s.blind.loss.share
	}
	return s.loss.share
}

// TakeLoss returns how many packets TWCC feedback has covered since the last call, excluding probes, and how many of
// them were lost. lost is negative if packets that an earlier call counted have arrived late.
func (s *Sender) TakeLoss() (lost, total int64) {
	lost, total, s.lost, s.reported = s.lost, s.reported, 0, 0
	return lost, total
}
