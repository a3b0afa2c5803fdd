package bwe

const (
	// Stalls shorter than minStall are ignored.
	minStall = 20e6
	// An increase in delay is attributed to a stall if a gap between arrivals accounts for at least the fraction
	// stallShare of it.
	stallShare = 0.7
	// A jump in delay that is at least jumpFactor times as large as recent increases is also attributed to a stall.
	jumpFactor    = 2
	stepDecayTime = 200e6 // nanoseconds until a delay increase is forgotten
	// Packets held up by a stall arrive at least burstFactor times as fast as they were sent.
	burstFactor = 2
	// maxIgnoreTime limits how long delay measurements are ignored because of a stall.
	maxIgnoreTime = int64(1e9)
	// The measured receive rate is unreliable for shortWindow after a stall.
	shortWindow = int64(recentSlots+1) * rateSlot
)

// stallDetector distinguishes delay caused by a stalled process from delay caused by congestion. A congested path keeps
// delivering packets at its capacity. If a process at either end stalls, nothing arrives while the delay grows, and
// then the backlog arrives in a burst, faster than it was sent. The queueing delay cannot be measured until that burst
// ends.
//
// A detected stall only prevents the cap from being lowered, so a client that fakes stalls gains no more than one that
// reports zero delay.
type stallDetector struct {
	started       bool
	last          int64   // when the newest packet arrived
	delay         float64 // delay of the newest packet
	steps         float64 // recent increase in delay between consecutive packets
	start, end    int64   // arrival times of the packets just before and after the latest stall
	bytes         float64 // bytes received since the stall
	draining      bool    // packets held up by the stall may still arrive
	ignoringSince int64   // when the detector started ignoring delays; 0 if it is not ignoring them
}

// onReceived is called for each received packet. delay excludes the base delay of the idle path.
func (s *stallDetector) onReceived(at int64, delay float64, size int) {
	gap, step := float64(at-s.last), delay-s.delay
	switch {
	case !s.started || gap < -float64(shortWindow):
		*s = stallDetector{started: true, last: at, delay: delay}
		return
	case gap < 0:
		s.bytes += float64(size)
		return
	case step > minStall && gap >= stallShare*step && (gap >= stallShare*delay || step >= jumpFactor*s.steps):
		s.draining, s.start, s.end, s.bytes = true, s.last, at, float64(size)
	default:
		s.bytes += float64(size)
	}
	s.steps = max(s.steps*max(1-gap/stepDecayTime, 0), step)
	s.last, s.delay = at, delay
}

// filter returns the queueing delay to use and whether the measured one is being ignored. While packets held up by a
// stall are arriving, it returns the delay from before the stall. pace is the recent send rate in bytes per second.
func (s *stallDetector) filter(now int64, pace, queue, before float64) (known float64, ignored bool) {
	elapsed := float64(s.last-s.end) / 1e9
	s.draining = s.draining && s.bytes >= burstFactor*pace*elapsed
	switch {
	case !s.draining || queue <= minStall:
		s.ignoringSince = 0
		return queue, false
	case s.ignoringSince == 0:
		s.ignoringSince = now
	case now-s.ignoringSince > maxIgnoreTime:
		return queue, false
	}
	return min(before, queue), true
}

// rate returns the receive rate since the start of the latest stall, in bytes per second. It returns false if there has
// been no recent stall.
func (s *stallDetector) rate() (float64, bool) {
	if s.end == 0 || s.last-s.end > shortWindow {
		return 0, false
	}
	return s.bytes / (float64(s.last-s.start) / 1e9), true
}
