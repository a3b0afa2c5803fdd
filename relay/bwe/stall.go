package bwe

const (
	// Shorter silences than leastSilence do not matter.
	leastSilence = 20e6
	// A silence caused a delay if it lasted for at least the share explains of it.
	explains = 0.7
	// An increase of the delay that is unusual times as large as recent ones also comes from a
	// silence.
	unusual   = 2
	stepsFade = 200e6 // nanoseconds after which an increase is forgotten
	// Packets that waited during a silence arrive at least clumpRate times as fast as they were
	// sent.
	clumpRate = 2
	// excusedMost is the longest time for which delays are ignored.
	excusedMost = int64(1e9)
	// Within shortWindow after a silence, the rate of arrival has no meaning.
	shortWindow = int64(recentSlots+1) * rateSlot
)

// silence detects delays that come from a paused process and not from a full path. A full path
// continues to deliver packets at its capacity. If a process on either side pauses, nothing
// arrives while the delay grows. Then all packets arrive at once, faster than they were sent.
// Until that ends, the queue is unknown.
//
// A silence only prevents that a cap is lowered. So a client that fakes silences gains no more
// than one that reports no delay.
type silence struct {
	begun       bool
	last        int64   // when the newest packet arrived
	delay       float64 // delay of the newest packet
	steps       float64 // recent increase of the delay from one packet to the next
	began, upTo int64   // when the last packet before the newest silence arrived, and the first one after it
	since       float64 // bytes since the silence
	open        bool    // packets that waited during the silence may still arrive
	excused     int64   // since when delays are ignored, 0 if they are not
}

// came is called for each packet that arrived. delay is without the delay of the empty path.
func (s *silence) came(at int64, delay float64, size int) {
	gap, step := float64(at-s.last), delay-s.delay
	switch {
	case !s.begun || gap < -float64(shortWindow):
		*s = silence{begun: true, last: at, delay: delay}
		return
	case gap < 0:
		s.since += float64(size)
		return
	case step > leastSilence && gap >= explains*step && (gap >= explains*delay || step >= unusual*s.steps):
		s.open, s.began, s.upTo, s.since = true, s.last, at, float64(size)
	default:
		s.since += float64(size)
	}
	s.steps = max(s.steps*max(1-gap/stepsFade, 0), step)
	s.last, s.delay = at, delay
}

// excuse returns the queue, which is the one before the silence while delayed packets arrive.
// pace is the rate that was sent recently, in bytes per second.
func (s *silence) excuse(now int64, pace, queue, before float64) (known float64, excused bool) {
	passed := float64(s.last-s.upTo) / 1e9
	s.open = s.open && s.since >= clumpRate*pace*passed
	switch {
	case !s.open || queue <= leastSilence:
		s.excused = 0
		return queue, false
	case s.excused == 0:
		s.excused = now
	case now-s.excused > excusedMost:
		return queue, false
	}
	return min(before, queue), true
}

// rate returns the rate of arrival since the start of the newest silence, in bytes per second. It
// returns false if that was long ago.
func (s *silence) rate() (float64, bool) {
	if s.upTo == 0 || s.last-s.upTo > shortWindow {
		return 0, false
	}
	return s.since / (float64(s.last-s.began) / 1e9), true
}
