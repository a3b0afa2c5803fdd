package fec

import (
	"math"
	"time"
)

const (
	// Below minRTT, even a second retransmission arrives before a viewer notices.
	minRTT = 50 * time.Millisecond
	// Parity is sent while the loss rate is at least minLoss, at which a camera loses about one packet per minute. It
	// stops after cleanTimeout without any loss.
	minLoss      = 0.0002
	cleanTimeout = int64(10 * time.Second)
	// The ratio is lossFactor times the square root of the loss rate (14% at 1% loss), because it must cover the
	// deviation of the number of losses in a window, and not just the mean.
	lossFactor = 1.4
	// A thin link needs a higher ratio to recover as quickly. minParityRate, in bytes per second, is one full datagram
	// every 20 ms.
	minParityRate = 60_000
	// budget is for parity, retransmissions and audio copies together, as a fraction of the original media.
	budget = 0.28
	// reservedRatio is available even if audio copies take the whole budget, as they do on a link with little video.
	reservedRatio = 0.12
	// Parity recovers little unless it clearly outnumbers the losses. Under heavy loss it therefore exceeds the budget,
	// with lossMultiple times the loss rate, up to maxRatio.
	lossMultiple, maxRatio = 2.5, 0.5
	// Under a rate limit, parity only fills the link up to capShare of it. The rest absorbs keyframes.
	capShare = 0.9
	// Time constants of the moving averages, in seconds.
	recentTime, longTime = 1.0, 5.0
)

// Link describes the sending direction of a link.
type Link struct {
	RTT time.Duration
	// Arrived and Lost count datagrams since the start of the session, before any recovery.
	Arrived, Lost uint64
	// Sent counts bytes. It includes Parity, and Resent, which is all other redundancy, such as retransmissions.
	Sent, Parity, Resent uint64
	// Demand is the rate of the requested media, including shed layers, and Cap is the rate limit or 0. Both are in
	// bytes per second.
	Demand, Cap float64
}

// Policy decides how much parity a link sends. The zero value is ready to use.
type Policy struct {
	last                 Link
	updatedAt, lostAt    int64
	recent, long         lossAverage
	sent, resent, demand float64 // bytes per second, without parity
	trial                trial
}

// Update returns the ratio of parity bytes to all other bytes. It should be called every 200 ms.
func (p *Policy) Update(l Link, now int64) (ratio float64) {
	p.measure(l, now)
	spare := math.Inf(1)
	if l.Cap > 0 {
		spare = capShare*l.Cap/max(p.demand+p.resent, 1) - 1
	}
	if spare <= 0 || now-p.lostAt > cleanTimeout {
		p.long.lost = 0 // loss during congestion does not predict loss after it
	}
	loss := p.long.rate()
	if loss >= minLoss && l.RTT >= minRTT {
		sent := max(p.sent, 1)
		wanted := max(lossFactor*math.Sqrt(loss), minParityRate/sent)
		sustainedLoss := min(loss, p.recent.rate())
		affordable := max((budget*(sent-p.resent)-p.resent)/sent, reservedRatio, lossMultiple*sustainedLoss)
		ratio = min(wanted, affordable, maxRatio, spare)
	}
	return p.trial.limit(ratio, p.recent.rate(), now)
}

func (p *Policy) measure(l Link, now int64) {
	seconds := max(float64(now-p.updatedAt)/1e9, 0.001)
	// The loss count decreases when a datagram turns out to have been late.
	arrived, lost := float64(l.Arrived-p.last.Arrived), float64(int64(l.Lost-p.last.Lost))
	if lost > 0 {
		p.lostAt = now
	}
	keep := math.Exp(-seconds / recentTime)
	p.recent.add(arrived, lost, keep)
	p.long.add(arrived, lost, math.Exp(-seconds/longTime))
	p.sent = keep*p.sent + (1-keep)*(float64(l.Sent-p.last.Sent)-float64(l.Parity-p.last.Parity))/seconds
	p.resent = keep*p.resent + (1-keep)*float64(l.Resent-p.last.Resent)/seconds
	p.demand = keep*p.demand + (1-keep)*l.Demand
	p.last, p.updatedAt = l, now
}

// lossAverage averages over time, so that it reacts equally fast at any packet rate.
type lossAverage struct{ arrived, lost float64 }

func (a *lossAverage) add(arrived, lost, keep float64) {
	a.arrived, a.lost = keep*a.arrived+arrived, max(keep*a.lost+lost, 0)
}

func (a *lossAverage) rate() float64 { return a.lost / max(a.arrived+a.lost, 1) }
