package bwe

import (
	"math"
	"time"

	"maille/relay/twcc"
)

const (
	// senderStart is the first cap of a client. It is enough for the first pictures of a small
	// meeting, and low enough for any path on which people have video meetings.
	senderStart = 300_000
	// senderLeast is the lowest cap for video. Audio is not limited.
	senderLeast = 6_000
	// senderMost is the highest cap, whatever a client reports.
	senderMost = 8_000_000
	// maxSamples is the largest buffer that is kept for the next report.
	maxSamples = 512
	// Without any report, the first cap is valid for blindFor.
	blindFor = int64(2 * time.Second)
	// A client sends a report at least every 250 ms while packets arrive. If there is none for
	// silentAfter, the cap is reduced to silentShare.
	silentAfter = int64(1500 * time.Millisecond)
	silentShare = 0.7
	// If no packet was sent for restAfter, there is no queue.
	restAfter = int64(400 * time.Millisecond)
	// Above heavyLoss, two copies of a retransmission are both lost every few seconds.
	heavyLoss = 0.07
	// Above steadyLoss, the last packet of a frame is lost every few seconds.
	steadyLoss = 0.012
)

// Sender estimates the path to one client from its transport-wide feedback. It allows only a rate
// that has arrived before, as media or in a probe. It is not safe for concurrent use, except for
// History.Sent.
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
	first            int64 // first call of Budget
	lastReport       int64 // last report of a packet that arrived
	reportDue        int64 // since when a report is expected, 0 if none is
	sent             uint64
	unansweredProbes int // probes since the last one of which a packet arrived
}

// NewSender returns an estimator for a new path.
func NewSender() *Sender {
	return &Sender{
		estimate: Estimator{proof: proof{start: senderStart, least: senderLeast, most: senderMost}},
		loss:     newLossMeter(repairableLoss),
	}
}

// Feedback uses a report: the part of the RTCP packet after the SSRCs. It ignores packets that
// were never sent. If it returns an error, it has ignored the report.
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
				s.probe.missing(p)
			}
			continue
		}
		p, ok := s.History.Received(r.Seq, now)
		if !ok {
			continue
		}
		if p.Probe {
			s.unansweredProbes = 0
		}
		if s.countsForLoss(p) {
			s.loss.came(p.Lost, s.run.end(p))
		}
		s.probe.came(p, r.At)
		s.scout.came(p, r.At)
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

// countsForLoss reports whether a packet counts for the loss of the path. Packets sent before the
// last decrease took effect do not, because the queue may have been full. Packets of a probe do
// not if the client drops them.
func (s *Sender) countsForLoss(p twcc.Packet) bool {
	return p.Sent >= s.estimate.ignoreUntil && (!p.Probe || s.unansweredProbes == 0)
}

// reactToLoss lowers the cap because of loss without a queue.
func (s *Sender) reactToLoss(now int64) {
	switch s.loss.evaluate(now) {
	case lossHigh:
		s.estimate.Limit(now)
		s.estimate.proof.overused = true
		s.estimate.cap = max(s.estimate.cap*cutLeast, senderLeast)
	case lossUnrelated:
		if !s.estimate.exceeded() {
			s.estimate.raiseTo(0.9 * s.estimate.bestAverage)
		}
	}
}

// Budget returns the rate for video in bytes per second, after the present queue is gone. It is
// infinite if the client does not report.
func (s *Sender) Budget(now int64) float64 {
	if s.first == 0 {
		s.first = now
	}
	switch {
	case s.estimate.ready:
		return s.estimate.lastingCap()
	case s.blind != nil:
		return s.blind.budget()
	case now-s.first > blindFor:
		return math.Inf(1)
	}
	return senderStart
}

// Pace returns at which rate to send video now, in bytes per second. It is 0, for no limit, until
// the path was too narrow for the first time. It is below the Budget while there is a queue, and
// above it during a probe, with room for retransmissions, and once the path has widened.
func (s *Sender) Pace(now int64) float64 {
	if !s.estimate.ready || !s.estimate.proof.overused {
		return 0
	}
	pace := s.estimate.cap
	if s.scout.wide && !s.probe.active && s.probe.began >= s.scout.last {
		pace *= widePace
	} else if copies := s.Copies(); copies > 1 {
		pace *= 1 + float64(copies)*min(s.loss.share, repairableLoss)
	}
	if s.Probing() && now <= s.probe.until {
		return max(pace, s.probe.rate)
	}
	return pace
}

// Copies returns how often to send each retransmission. A lost one costs another round trip, which
// freezes the video. Copies are for random loss, and would make congestion worse.
func (s *Sender) Copies() int {
	e := &s.estimate
	switch {
	case !e.ready || !e.queueIsShort() || e.proof.overused && s.lastReport-e.cutAt < probeCalm:
		return 1
	case s.loss.recent < heavyLoss:
		return 2
	}
	return 3
}

// Lossy reports whether the path loses packets steadily without being congested.
func (s *Sender) Lossy() bool { return s.loss.recent > steadyLoss && s.Copies() > 1 }

// Tick must be called about every 250 ms. sent is a counter of everything that was sent, in any
// unit. If it grows but no reports arrive, Tick lowers the cap. If it does not grow, there is no
// queue after a while.
func (s *Sender) Tick(now int64, sent uint64) {
	quiet := sent == s.sent
	s.sent = sent
	s.evaluateProbe(now)
	s.evaluateScout(now)
	switch {
	case s.lastReport == 0:
	case quiet && now-s.lastReport > restAfter:
		s.reportDue = 0
		s.estimate.idle()
	case !quiet && s.reportDue == 0:
		s.reportDue = now
	case s.reportDue != 0 && now-s.reportDue > silentAfter:
		s.backOff()
		s.reportDue = now - silentAfter/2
	}
}

// Blind is for a client that does not support transport-wide feedback. The estimate then depends
// on Lost and Remb.
func (s *Sender) Blind() {
	if s.blind == nil {
		s.blind = &lossOnly{loss: newLossMeter(lossLimit)}
	}
}

// Lost uses a receiver report (RFC 3550 section 6.4.2) on video: how many packets were expected
// since the last one, and how many of them were lost. rate is the rate that is sent, in bytes per
// second. Lost has no effect unless Blind was called.
func (s *Sender) Lost(now int64, expected, lost int, rate float64) {
	if s.blind != nil && !s.estimate.ready {
		s.blind.report(now, expected, lost, rate)
	}
}

// Reports reports whether feedback has arrived.
func (s *Sender) Reports() bool { return s.estimate.ready }

// Narrow reports whether the path was ever too narrow for what was sent.
func (s *Sender) Narrow() bool { return s.estimate.proof.overused }

// Queue returns the delay by the queue on the path.
func (s *Sender) Queue() time.Duration { return s.estimate.Queue() }

// Delivered returns the rate of arrival in bytes per second.
func (s *Sender) Delivered() float64 { return s.estimate.Delivered() }

// Loss returns the share of packets that was lost recently, 0 to 1.
func (s *Sender) Loss() float64 {
	if s.blind != nil && !s.estimate.ready {
		return s.blind.loss.share
	}
	return s.loss.share
}
