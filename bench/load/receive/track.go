package receive

import (
	"time"

	"maille/bench/load/stamp"
)

const (
	pictureInterval = time.Second / 30
	soundInterval   = 20 * time.Millisecond
	// unfinished is how many pictures can be incomplete at the same time.
	unfinished = 32
)

// track is a microphone or a camera of one publisher.
type track struct {
	id     uint32
	stream *stream // on which it arrived last
	video  bool
	// hidden tracks are not expected: nobody looks at them, or they are muted. The others are
	// expected since a time.
	hidden bool
	away   bool // the subscriber has left on purpose
	since  int64
	came   int64 // newest packet

	// The newest packet with speech, or picture that a decoder can show. Number 0 means none.
	number  uint32
	shown   int64
	sent    time.Duration
	longest time.Duration // gap
	packets history
	passed  [4]*arrivals // see Totals.pass

	// The rest is for video.
	frameInterval time.Duration
	svc           *svcDecoder
	layers        [4]*layer
	waiting       int   // frames that are complete and not decoded
	started       bool  // a keyframe was shown
	encoding      uint8 // of the newest picture that was shown
	usual         int64 // average time between pictures, in ns
	asked         int64 // when a keyframe was requested last
}

// layer is one encoding of simulcast.
type layer struct {
	frames  [unfinished]frame
	started bool   // a keyframe was decoded
	number  uint32 // of the newest picture that was decoded
	base    uint16 // the same in temporal layer 0
}

// frame is a picture of one layer.
type frame struct {
	stamp.Stamp
	parts  [4]uint64 // that have arrived
	left   int
	marked bool // its last packet has the marker bit
	done   bool // decoded
}

// history remembers which of the last 64 packets of an encoding have arrived.
type history struct {
	encoding uint8
	newest   uint16
	seen     uint64
}

// take reports whether a packet has not arrived before.
func (h *history) take(s *stamp.Stamp) bool {
	ahead := int(int16(s.Packet - h.newest))
	switch {
	case h.seen == 0 || s.Encoding != h.encoding:
		h.encoding, h.newest, h.seen = s.Encoding, s.Packet, 1
	case ahead > 0:
		h.newest, h.seen = s.Packet, h.seen<<ahead|1
	case ahead > -64:
		bit := uint64(1) << -ahead
		repeated := h.seen&bit != 0
		h.seen |= bit
		return !repeated
	}
	return true // or too old to know
}

// gap returns for how long the media before s was not shown, if s is shown at a time. The time in which the
// publisher paused does not count.
func (t *track) gap(s *stamp.Stamp, at int64) time.Duration {
	if t.number == 0 {
		return 0
	}
	interval := soundInterval
	if t.video {
		interval = t.frameInterval
	}
	gap := time.Duration(at - max(t.shown, t.since))
	if paused := s.Sent - t.sent - time.Duration(s.Number-t.number)*interval; paused > 2*interval {
		gap -= paused
	}
	return max(gap, 0)
}

// show counts the gap before s, which is shown at a time.
func (t *track) show(s *stamp.Stamp, at int64) (gap time.Duration) {
	if t.number != 0 && int32(s.Number-t.number) <= 0 {
		return 0 // from before a switch of encodings, or repaired sound
	}
	gap = t.gap(s, at)
	t.longest = max(t.longest, gap)
	t.number, t.shown, t.sent = s.Number, at, s.Sent
	return gap
}

// picture adds a packet to its picture. It returns the newest picture that a decoder can show now and could not before, or
// nil.
func (t *track) picture(s *stamp.Stamp, marked bool) (newest *stamp.Stamp) {
	if s.Layered {
		if t.svc == nil {
			t.svc = new(svcDecoder)
		}
		if newest = t.svc.take(s, marked); newest != nil {
			t.started, t.encoding = true, newest.Encoding
		}
		return newest
	}
	l := t.layers[s.Encoding]
	if l == nil {
		l = new(layer)
		t.layers[s.Encoding] = l
	}
	f := &l.frames[s.Number%unfinished]
	if f.Number != s.Number || f.Parts == 0 {
		if f.waits() {
			t.waiting--
		}
		*f = frame{Stamp: *s, left: int(s.Parts)}
	}
	f.marked = f.marked || marked
	if bit := uint64(1) << (s.Part % 64); f.parts[s.Part/64]&bit == 0 {
		f.parts[s.Part/64] |= bit
		f.left--
	}
	if !f.waits() {
		return nil
	}
	t.waiting++
	next := f
	if !t.follows(&f.Stamp) {
		next = t.decodable()
	}
	// Later pictures may have waited for this one.
	for ; next != nil; next = t.decodable() {
		t.decode(next)
		t.started, t.encoding, newest = true, next.Encoding, &next.Stamp
	}
	return newest
}

func (t *track) decode(f *frame) {
	f.done = true
	t.waiting--
	if l := t.layers[f.Encoding]; !l.started || int32(f.Number-l.number) > 0 || f.Key {
		l.started, l.number, l.base = true, f.Number, f.Base
	}
}

func (f *frame) waits() bool { return f.Parts > 0 && f.left == 0 && f.marked && !f.done }

// decodable returns the oldest complete picture that was not decoded and whose references were, or nil.
func (t *track) decodable() (oldest *frame) {
	if t.waiting == 0 {
		return nil
	}
	for _, l := range t.layers {
		if l == nil {
			continue
		}
		for i := range l.frames {
			f := &l.frames[i]
			if f.waits() && t.follows(&f.Stamp) && (oldest == nil || int32(oldest.Number-f.Number) > 0) {
				oldest = f
			}
		}
	}
	return oldest
}

// follows reports whether all that a picture is predicted from has been decoded.
func (t *track) follows(s *stamp.Stamp) bool {
	l := t.layers[s.Encoding]
	if s.Key {
		// After a switch, a larger encoding may begin with a picture that was shown already.
		return !t.started || int32(s.Number-t.number) > 0 || s.Encoding != t.encoding && t.number-s.Number < unfinished
	}
	// A server can begin with pictures that were shown on an earlier connection.
	if !l.started || int32(s.Number-l.number) <= 0 || !t.started || s.Encoding != t.encoding {
		return false
	}
	if s.Temporal == 0 {
		return s.Base == l.base+1
	}
	return s.Base == l.base
}

// freezes reports whether a gap between two pictures is a freeze, as browsers define it: it is longer than three
// times the average, and longer than that by 150 ms (W3C webrtc-stats, freezeCount).
func (t *track) freezes(gap time.Duration) bool {
	usual := max(t.usual, int64(t.frameInterval))
	t.usual = usual + (int64(gap)-usual)/30
	return int64(gap) > max(3*usual, usual+int64(150*time.Millisecond))
}
