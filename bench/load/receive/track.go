package receive

import (
	"time"

	"maille/bench/load/stamp"
)

const (
	defaultFrameInterval = time.Second / 30
	audioInterval        = 20 * time.Millisecond
	// maxIncomplete is how many frames can be incomplete at the same time.
	maxIncomplete = 32
)

// track is one publisher's microphone or camera.
type track struct {
	id     uint32
	stream *stream // the stream on which the track last arrived
	video  bool
	// A hidden track is not expected to arrive, because it is muted or not displayed. For any other track, the since
	// field is the time from which the track is expected.
	hidden       bool
	away         bool // the subscriber has left deliberately
	since        int64
	lastPacketAt int64 // arrival time of the latest packet

	// These fields describe the latest speech packet or decodable frame. number is 0 if there is none yet.
	number  uint32
	shown   int64
	sent    time.Duration
	longest time.Duration // longest gap
	packets history
	counted [4]*arrivals // see Totals.addNeeded
	speech  *slots       // nil until speech arrives

	// The remaining fields apply only to video.
	frameInterval time.Duration
	svc           *svcDecoder
	layers        [4]*layer
	frames        int64 // decoded so far
	waiting       int   // frames that are complete but not yet decoded
	started       bool  // a keyframe has been rendered
	encoding      uint8 // encoding of the latest rendered frame
	avgInterval   int64 // moving average of the time between frames, in ns
	lastPLI       int64 // time of the latest keyframe request
}

// layer is the decoder state of one simulcast encoding.
type layer struct {
	frames  [maxIncomplete]frame
	started bool   // a keyframe has been decoded
	number  uint32 // number of the latest decoded frame
	base    uint16 // that frame's Stamp.Base
}

// frame is a video frame of one encoding.
type frame struct {
	stamp.Stamp
	parts  [4]uint64 // bit set of the packets that have arrived
	left   int
	marked bool // its last packet has the marker bit
	done   bool // decoded
}

// history tracks which of the last 64 packets of an encoding have arrived.
type history struct {
	encoding uint8
	newest   uint16
	seen     uint64
}

// add records a packet and reports whether it is new.
func (h *history) add(s *stamp.Stamp) bool {
	ahead := int(int16(s.Packet - h.newest))
	switch {
	case h.seen == 0 || s.Encoding != h.encoding || ahead < -window: // the counter may wrap while a track is not forwarded
		h.encoding, h.newest, h.seen = s.Encoding, s.Packet, 1
	case ahead > 0:
		h.newest, h.seen = s.Packet, h.seen<<ahead|1
	case ahead > -64:
		bit := uint64(1) << -ahead
		repeated := h.seen&bit != 0
		h.seen |= bit
		return !repeated
	}
	return true // new, or too old to check
}

// gap returns how long playback was interrupted, assuming that s is rendered at the given time. Time during which the
// publisher was paused does not count.
func (t *track) gap(s *stamp.Stamp, at int64) time.Duration {
	if t.number == 0 {
		return 0
	}
	interval := audioInterval
	if t.video {
		interval = t.frameInterval
	}
	gap := time.Duration(at - max(t.shown, t.since))
	if paused := s.Sent - t.sent - time.Duration(s.Number-t.number)*interval; paused > 2*interval {
		gap -= paused
	}
	return max(gap, 0)
}

// show records that s is rendered at the given time, and returns the gap that preceded it.
func (t *track) show(s *stamp.Stamp, at int64) (gap time.Duration) {
	if t.number != 0 && int32(s.Number-t.number) <= 0 {
		return 0 // a frame from before an encoding switch, or retransmitted audio
	}
	gap = t.gap(s, at)
	t.longest = max(t.longest, gap)
	t.number, t.shown, t.sent = s.Number, at, s.Sent
	return gap
}

// addVideo adds a packet to its frame. It returns the newest frame that became decodable as a result, or nil.
func (t *track) addVideo(s *stamp.Stamp, marked bool) (newest *stamp.Stamp) {
	if s.Layered {
		if t.svc == nil {
			t.svc = new(svcDecoder)
		}
		before := t.svc.count
		if newest = t.svc.add(s, marked); newest != nil {
			t.frames += t.svc.count - before
			t.started, t.encoding = true, newest.Encoding
		}
		return newest
	}
	l := t.layers[s.Encoding]
	if l == nil {
		l = new(layer)
		t.layers[s.Encoding] = l
	}
	f := &l.frames[s.Number%maxIncomplete]
	if f.Number != s.Number || f.Parts == 0 {
		if f.pending() {
			t.waiting--
		}
		*f = frame{Stamp: *s, left: int(s.Parts)}
	}
	f.marked = f.marked || marked
	if bit := uint64(1) << (s.Part % 64); f.parts[s.Part/64]&bit == 0 {
		f.parts[s.Part/64] |= bit
		f.left--
	}
	if !f.pending() {
		return nil
	}
	t.waiting++
	next := f
	if !t.hasReferences(&f.Stamp) {
		next = t.decodable()
	}
	// Later frames may have been waiting for this one.
	for ; next != nil; next = t.decodable() {
		t.decode(next)
		t.started, t.encoding, newest = true, next.Encoding, &next.Stamp
	}
	return newest
}

func (t *track) decode(f *frame) {
	f.done = true
	t.frames++
	t.waiting--
	if l := t.layers[f.Encoding]; !l.started || int32(f.Number-l.number) > 0 || f.Key {
		l.started, l.number, l.base = true, f.Number, f.Base
	}
}

func (f *frame) pending() bool { return f.Parts > 0 && f.left == 0 && f.marked && !f.done }

// decodable returns the oldest complete, undecoded frame whose references have been decoded, or nil.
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
			if f.pending() && t.hasReferences(&f.Stamp) && (oldest == nil || int32(oldest.Number-f.Number) > 0) {
				oldest = f
			}
		}
	}
	return oldest
}

// hasReferences reports whether all the frames that s is predicted from have been decoded.
func (t *track) hasReferences(s *stamp.Stamp) bool {
	l := t.layers[s.Encoding]
	if s.Key {
		// After a switch, a higher encoding may start with a frame that was already rendered.
		return !t.started || int32(s.Number-t.number) > 0 || s.Encoding != t.encoding && t.number-s.Number < maxIncomplete
	}
	// A server may start with frames that were already rendered on an earlier connection.
	if !l.started || int32(s.Number-l.number) <= 0 || !t.started || s.Encoding != t.encoding {
		return false
	}
	if s.Temporal == 0 {
		return s.Base == l.base+1
	}
	return s.Base == l.base
}

func (t *track) displayed() bool { return t.video && !t.hidden && t.number != 0 }

func (t *track) frozen(at int64) bool {
	return t.displayed() && at-max(t.shown, t.since) > int64(stallThreshold)
}

// freezes reports whether a gap between two frames is a freeze as browsers define it: longer than both three times the
// average interval and the average plus 150 ms (W3C webrtc-stats, freezeCount).
func (t *track) freezes(gap time.Duration) bool {
	avg := max(t.avgInterval, int64(t.frameInterval))
	t.avgInterval = avg + (int64(gap)-avg)/30
	return int64(gap) > max(3*avg, avg+int64(150*time.Millisecond))
}
