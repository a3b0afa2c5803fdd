package pace

import (
	"slices"
	"time"
)

const (
	// stillMargin is how late a video frame may be, compared with the one before it, until the previous frame is repeated in
	// its place. It covers jitter and the time to decode it.
	stillMargin = 300 * time.Millisecond
	// maxReordered is the number of frames that a decoder can hold back (H.264 annex A.3.1).
	maxReordered = 16
)

// Still follows a video that has a frame only when its content changes, as a screen recording does. A position is how
// far the whole input has advanced on the timeline.
type Still struct {
	dts, position, at time.Duration // of the latest frame
	reordered         []time.Duration
}

// Admitted notes a video frame.
func (s *Still) Admitted(pts, dts, position, now time.Duration) {
	s.dts, s.position, s.at = dts, position, now
	s.reordered = slices.DeleteFunc(append(s.reordered, pts), func(pts time.Duration) bool { return pts <= dts })
	slices.Sort(s.reordered)
	s.reordered = s.reordered[:min(len(s.reordered), maxReordered)]
}

// Advance returns the timestamp up to which the video is unchanged, or 0 if it has not paused. overdue is true once for each
// frame that is due, but that the decoder holds back until it receives another.
func (s *Still) Advance(position, now time.Duration) (until time.Duration, overdue bool) {
	elapsed := min(position-s.position, now-s.at) // neither a stalled download nor a bundle of audio is a pause
	if elapsed <= stillMargin {
		return 0, false
	}
	if overdue = len(s.reordered) > 0 && s.reordered[0]+stillMargin/2 < s.dts+elapsed; overdue {
		s.reordered = s.reordered[1:]
	}
	return s.dts + elapsed - stillMargin, overdue
}
