// Package pace decides when the frames of an ingress are read and sent, and which timestamps they carry. It does no
// I/O. Wall-clock times are durations since any fixed instant.
package pace

import (
	"time"

	"maille/node/ingress/av"
)

const (
	// Start is the timestamp of the first frame. It leaves room for earlier frames of the other stream, and for the
	// delay of an encoder.
	Start = time.Minute
	// maxBackstep is how far a stream's DTS may go back before that counts as a jump.
	maxBackstep = 500 * time.Millisecond
	// maxLiveGap is how far the DTS of a live stream may advance beyond the time that has passed. maxFileGap is the
	// same for a file, whose frames are all available immediately and may be seconds apart.
	maxLiveGap = 2 * time.Second
	maxFileGap = 10 * time.Second
	// MaxPause replaces maxFileGap and maxCompositionOffset in a container whose timestamps cannot jump. A slide can be
	// shown for that long.
	MaxPause = time.Hour
	// maxSkew is how far one stream may lag behind the other.
	maxSkew = 10 * time.Second
	// maxCompositionOffset limits the difference between a frame's PTS and DTS.
	maxCompositionOffset = 5 * time.Second
	// spliceGap separates the frames before and after a jump. It is about the length of a frame.
	spliceGap = 30 * time.Millisecond
)

// Timeline removes the jumps from an input's timestamps, which occur when an encoder restarts, a counter wraps around
// or a playlist is spliced. If audio and video jump alike, they keep their relation.
type Timeline struct {
	Live bool

	started  bool
	shared   time.Duration // the offset chosen at the latest jump
	latest   time.Duration // the highest DTS so far
	latestAt time.Duration // when that frame arrived
	streams  [2]struct {
		started      bool
		offset, last time.Duration
	}
}

// Place returns f with its timestamps on the timeline.
func (t *Timeline) Place(f av.Frame, now time.Duration) av.Frame {
	s := &t.streams[0]
	if f.Stream.Video {
		s = &t.streams[1]
	}
	if !t.started {
		t.started, t.shared, t.latest, t.latestAt = true, Start-f.DTS, Start, now
	} else if f.Discontinuity {
		t.splice(f.DTS, now)
		clear(t.streams[:])
	}
	maxGap, maxOffset := maxFileGap, maxCompositionOffset
	if f.Stream.Continuous {
		maxGap, maxOffset = MaxPause, MaxPause
	}
	lowest, highest := t.latest-maxSkew, t.latest+maxGap
	if s.started {
		lowest = s.last - maxBackstep
	}
	if t.Live && s.started {
		highest = t.latest + now - t.latestAt + maxLiveGap
	} else if t.Live {
		highest += now - t.latestAt
	}
	fits := func(offset time.Duration) bool { return f.DTS+offset >= lowest && f.DTS+offset <= highest }
	if !s.started || !fits(s.offset) {
		if !fits(t.shared) {
			t.splice(f.DTS, now)
		}
		s.started, s.offset = true, t.shared
	}
	s.last = f.DTS + s.offset
	f.PTS, f.DTS = s.last+min(max(f.PTS-f.DTS, -maxOffset), maxOffset), s.last
	if f.DTS > t.latest {
		t.latest, t.latestAt = f.DTS, now
	}
	return f
}

// splice chooses the offset at which a timestamp follows the latest frame.
func (t *Timeline) splice(dts, now time.Duration) {
	t.shared = t.latest + spliceGap - dts
	if t.Live {
		t.shared += now - t.latestAt
	}
}
