package bwe

import (
	"time"

	"maille/relay/twcc"
)

const (
	// scoutPacket is the size in bytes of one packet of padding, with all headers.
	scoutPacket = 321
	// A scout starts with scoutSpan seconds of the cap, and has at least scoutLeast packets. One that
	// would need more than scoutMost is not sent.
	scoutSpan             = 0.06
	scoutLeast, scoutMost = 7, 96
	// The path has widened if the end of a scout is delayed by less than scoutPass. One that is
	// delayed by more than scoutExcess disturbs audio, and the next is smaller.
	scoutPass, scoutExcess = 20e6, 100e6
	// scoutGrowth is the factor by which the size of scouts changes.
	scoutGrowth = 1.5
	// Most congestion is brief. So the interval is the time since the first scout divided by
	// scoutBackoff, from scoutInterval to probeLong. Scouts take at most scoutShare of the cap.
	scoutInterval = int64(450 * time.Millisecond)
	scoutBackoff  = 30
	scoutShare    = 0.15
	// climbTimeout is enough for four probes on a usual round trip.
	climbTimeout = int64(2 * time.Second)
	// On a path that has widened, video may leave at widePace times the cap, so that keyframes do not
	// freeze it.
	widePace = 2.5
)

// scout notices soon when a congested path has widened. A probe lasts long enough to prove a rate,
// and is too costly to repeat often. A scout is one small burst of padding, which queues briefly on
// the narrow path and not at all on a much wider one. It proves nothing, because a token bucket
// lets bursts pass: it only lets probes start early and climb fast. If they disagree, later scouts
// are larger, until they exceed the bucket.
type scout struct {
	since    int64   // first scout of this congestion
	capacity float64 // at that time; one far below it is another congestion
	last     int64   // when the last one was sent
	next     int64   // earliest time of the next one
	scale    float64 // of the size; 0 before the first
	wide     bool    // the last one passed, and nothing has contradicted it

	active        bool // the last one awaits its reports
	sent, arrived int
	delay         int64 // of the last packet that arrived
	over          bool  // all its packets were reported
}

// Scout returns how many packets of padding to send now in one burst, because the wanted rate is
// above the cap.
func (s *Sender) Scout(now int64, want float64) (packets int) {
	e, c := &s.estimate, &s.scout
	if !e.proof.overused || want <= e.cap || e.queue > scoutPass+e.slack(e.capacity) || now-e.cutAt < probeCalm/2 ||
		s.probe.active || s.unansweredProbes > 0 || c.wide || c.active || now < c.next {
		return 0
	}
	if c.scale == 0 || e.capacity < c.capacity/2 {
		c.since, c.capacity, c.scale = now, e.capacity, 1
	}
	size := c.scale * max(scoutSpan*e.cap/scoutPacket, scoutLeast)
	if size > scoutMost {
		return 0
	}
	affordable := int64(size * scoutPacket / (scoutShare * e.cap) * 1e9)
	c.next = now + min(max((now-c.since)/scoutBackoff, scoutInterval, affordable), probeLong)
	c.active, c.last, c.sent, c.arrived, c.over = true, now, int(size), 0, false
	e.proof.probedUntil = now + probeDrain/2
	return c.sent
}

func (c *scout) came(k twcc.Packet, at int64) {
	switch {
	case !c.active || k.Sent < c.last:
	case k.Probe:
		c.arrived++
		c.delay, c.over = at-k.Sent, c.arrived == c.sent
	case c.arrived > 0:
		c.over = true
	}
}

// evaluateScout ends a scout after its reports have arrived.
func (s *Sender) evaluateScout(now int64) {
	c := &s.scout
	if !c.active || !c.over && now-c.last < probeWithin {
		return
	}
	c.active = false
	switch queue := float64(c.delay - s.estimate.base.least()); {
	case c.arrived == 0:
	case queue > scoutExcess || float64(c.arrived) < (1-2*probeLoss-s.loss.share)*float64(c.sent):
		c.scale = max(c.scale/scoutGrowth, 1)
	case queue < scoutPass:
		c.wide = true
		s.probe.next, s.probe.failed.until = now, 0
	}
}

// Climbing reports whether a scout has just found the path wider. The next probe is then due as soon as
// one has passed, and the budget is about to rise further.
func (s *Sender) Climbing(now int64) bool { return s.scout.wide && now-s.scout.last < climbTimeout }

// contradict is called when the path is too narrow for a probe or for the media.
func (c *scout) contradict(now int64) {
	switch {
	case !c.wide:
	case now-c.last > climbTimeout+probeTrust:
		*c = scout{} // the scout was right, and this is another congestion
	default:
		c.wide, c.scale = false, c.scale*scoutGrowth
	}
}
