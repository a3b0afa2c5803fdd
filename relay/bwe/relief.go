package bwe

const (
	// reliefSmoothing is the weight of one uplinkWindow in the receive rate, which therefore covers about half a second.
	reliefSmoothing = 0.2
	// Congestion has ended when the uplink delivers reliefMargin times as much as it did while it was full, and there has
	// been no queue for reliefQuiet nanoseconds. The margin covers a packet more or less in both measurements.
	reliefMargin, reliefQuiet = 1.1, 1e9
	// Congestion has also ended after reliefTimeout nanoseconds without a queue.
	reliefTimeout = 10e9
	// A publisher that sends less than reliefShare of its former rate would take 9 s or more to return to it, at
	// libwebrtc's 8% per second.
	reliefShare = 0.5
)

// relief detects the end of congestion on an uplink. Rates are in bytes per second.
type relief struct {
	rate     float64 // smoothed receive rate
	peak     float64 // highest rate outside congestion
	capacity float64 // receive rate while the queue was last full; 0 outside congestion
	timedOut bool    // reliefTimeout has passed since capacity was measured
	probe    bool    // see Uplink.TakeProbe
}

// full records the receive rate while the queue is full.
func (r *relief) full(capacity float64) { r.capacity, r.timedOut = capacity, false }

// ended takes the receive rate of a window and the time since there was last a queue, and reports whether congestion has
// just ended.
func (r *relief) ended(rate float64, quiet int64) bool {
	r.rate += (rate - r.rate) * reliefSmoothing
	switch {
	case quiet < reliefQuiet:
	case r.capacity == 0:
		r.peak = max(r.peak, r.rate)
	case r.rate > reliefMargin*r.capacity:
		r.capacity, r.probe = 0, r.rate < reliefShare*r.peak
		return true
	case quiet > reliefTimeout && !r.timedOut:
		// The publisher may only have adapted to the path, so the capacity stays, for another probe when it is exceeded.
		r.timedOut, r.probe = true, r.rate < reliefShare*r.peak
		return true
	}
	return false
}

// TakeProbe returns true once when congestion has ended and has left the publisher far below its former rate. The
// publisher should then probe for bandwidth.
func (u *Uplink) TakeProbe() (probe bool) {
	probe, u.relief.probe = u.relief.probe, false
	return probe
}
