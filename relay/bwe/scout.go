package bwe

import (
	"time"

	"maille/relay/twcc"
)

const (
	// scoutPacket is the size of one padding packet in bytes, including all headers.
	scoutPacket = 321
	// A scout initially contains as much data as the cap allows in scoutSpan seconds, and at least scoutMinPackets
	// packets. A scout that would need more than scoutMaxPackets is not sent.
	scoutSpan                        = 0.06
	scoutMinPackets, scoutMaxPackets = 7, 96
	// If the last packet of a scout is delayed by less than scoutPass, the capacity has increased. A delay above
	// scoutExcess degrades audio, so the next scout is made smaller.
	scoutPass, scoutExcess = 20e6, 100e6
	// scoutGrowth is the factor by which scouts grow or shrink.
	scoutGrowth = 1.5
	// Most congestion is brief, so scouts become less frequent over time. The interval is the time since the first
	// scout divided by scoutBackoff, clamped between scoutInterval and probeMaxBackoff. Scouts use at most scoutShare
	// of the cap.
	scoutInterval = int64(450 * time.Millisecond)
	scoutBackoff  = 30
	scoutShare    = 0.15
	// climbTimeout is long enough for four consecutive probes at a typical round-trip time.
	climbTimeout = int64(2 * time.Second)
	// After the capacity has increased, video may be paced at recoveryPace times the cap, so that keyframes do not
	// cause freezes.
	recoveryPace = 2.5
)

// A scout is a single small burst of padding that quickly detects when a congested path has recovered. The burst queues
// briefly on a congested path and not at all on a much faster one. Scouts complement probes, which last long enough to
// confirm a rate but are too expensive to repeat often.
//
// A scout cannot confirm a rate, because a token bucket lets short bursts through. A successful scout only allows
// probes to start early and ramp up quickly. If those probes fail, later scouts grow until they exceed the bucket size.
type scout struct {
	since     int64   // time of the first scout in this congestion episode
	capacity  float64 // capacity at the first scout; a much lower capacity starts a new episode
	last      int64   // when the last scout was sent
	next      int64   // earliest time of the next scout
	scale     float64 // size multiplier; 0 before the first scout
	recovered bool    // the last scout succeeded, and no congestion has been seen since

	active        bool // waiting for feedback on the last scout
	sent, arrived int
	delay         int64 // delay of the last packet received
	done          bool  // all of the scout's packets have been reported
}

// Scout returns the number of padding packets to send now in a single burst. It returns 0 unless the target rate want
// exceeds the cap and a scout is due.
func (s *Sender) Scout(now int64, want float64) (packets int) {
	e, c := &s.estimate, &s.scout
	if !e.client.overused || want <= e.cap || e.queue > scoutPass+e.slack(e.capacity) || now-e.cutAt < probeHoldoff/2 ||
		s.probe.active || s.unansweredProbes > 0 || c.recovered || c.active || now < c.next {
		return 0
	}
	if c.scale == 0 || e.capacity < c.capacity/2 {
		c.since, c.capacity, c.scale = now, e.capacity, 1
	}
	size := c.scale * max(scoutSpan*e.cap/scoutPacket, scoutMinPackets)
	if size > scoutMaxPackets {
		return 0
	}
	affordable := int64(size * scoutPacket / (scoutShare * e.cap) * 1e9)
	c.next = now + min(max((now-c.since)/scoutBackoff, scoutInterval, affordable), probeMaxBackoff)
	c.active, c.last, c.sent, c.arrived, c.done = true, now, int(size), 0, false
	e.client.probedUntil = now + probeDrain/2
	return c.sent
}

func (c *scout) onReceived(k twcc.Packet, at int64) {
	switch {
	case !c.active || k.Sent < c.last:
	case k.Probe:
		c.arrived++
		c.delay, c.done = at-k.Sent, c.arrived == c.sent
	case c.arrived > 0:
		c.done = true
	}
}

// evaluateScout finishes the active scout once its feedback has arrived.
func (s *Sender) evaluateScout(now int64) {
	c := &s.scout
	if !c.active || !c.done && now-c.last < probeTimeout {
		return
	}
	c.active = false
	switch queue := float64(c.delay - s.estimate.base.minimum()); {
	case c.arrived == 0:
	case queue > scoutExcess || float64(c.arrived) < (1-2*probeLoss-s.loss.share)*float64(c.sent):
		c.scale = max(c.scale/scoutGrowth, 1)
	case queue < scoutPass:
		c.recovered = true
		s.probe.next, s.probe.failed.until = now, 0
	}
}

// Climbing reports whether a scout has just detected increased capacity. In that state each successful probe is
// followed immediately by the next, and the budget is about to rise further.
func (s *Sender) Climbing(now int64) bool {
	return s.scout.recovered && now-s.scout.last < climbTimeout
}

// onCongestion is called when the path cannot carry a probe or the media.
func (c *scout) onCongestion(now int64) {
	switch {
	case !c.recovered:
	case now-c.last > climbTimeout+probeConfirmTime:
		*c = scout{} // the path did recover, so this is a new congestion episode
	default:
		c.recovered, c.scale = false, c.scale*scoutGrowth
	}
}
