package recorder

import (
	"time"

	"maille/relay"
)

// This file computes when the frames of a recording were captured, on a single timeline for all tracks.
//
// Frames carry RTP timestamps, which start at a random value and advance with the sender's clock. RTCP sender reports
// map the timestamps of all of a participant's tracks to that participant's clock, which keeps audio and video in sync.
// Packet arrival times align participants with each other and with real time: the lowest recent delay is treated as
// zero. It does no I/O and reads no clock; times are relay.Now nanoseconds.
//
// Times become final when Settle is called. Until then, a late sender report shifts all frames since the previous call,
// so that even the first seconds of a track are correct.

const (
	second = 1e9
	// clockWindow is how long a minimum delay stays valid, so that the estimate follows clock drift.
	clockWindow = 30 * second
	// clockStep is the largest correction that one Settle applies for a small error; it is too small to be audible. An
	// error larger than clockJump is corrected all at once.
	clockStep, clockJump = 20 * 1e6, 120 * 1e6
	// clockPause is the arrival gap after which timestamps may no longer match elapsed time. A browser that loses its
	// microphone stops counting samples.
	clockPause = 300 * 1e6
	// maxReportSkew limits the difference between the time in a sender report and its arrival time. A report for an
	// older stream is off by hours.
	maxReportSkew = 2 * second
	// backlogGap is the arrival gap after which packets that arrive in one burst have waited somewhere, as in the
	// socket of a frozen node.
	backlogGap = 2 * second
)

// participantClock is the clock of one sender.
type participantClock struct {
	tracks []*trackClock
}

// trackClock is the timeline of one track.
type trackClock struct {
	participant *participantClock
	rate        int64 // Hz
	current     *span
	// muted is set from a mute until the next frame. Some senders stop their timestamps meanwhile.
	muted bool
}

// span is a part of a track in which timestamps advance continuously.
type span struct {
	encoding uint8
	ssrc     uint32
	last     uint32 // RTP timestamp
	ticks    int64  // the same timestamp, unwrapped
	arrived  int64  // arrival time of the last frame

	minDelay    [2]int64 // minimum arrival minus media time, in this window and the previous one
	windowStart int64    // start of the current window
	ntp         int64    // sender time minus media time; valid if known is set
	known       bool
	offset      int64 // recording time minus media time
	set         bool

	// started is the arrival time of the first frame. If that followed a backlogGap, resumes is the time that it has if
	// it was only delayed. backlog is set once a burst has shown that.
	started, resumes int64
	backlog          bool
}

// packetTime is the provisional time of a frame.
type packetTime struct {
	s     *span
	media int64
}

// Track adds a track with the given RTP clock rate in Hz.
func (p *participantClock) Track(rate uint32) *trackClock {
	t := &trackClock{participant: p, rate: int64(rate)}
	p.tracks = append(p.tracks, t)
	return t
}

// Remove removes a track that has ended.
func (p *participantClock) Remove(t *trackClock) {
	for i, o := range p.tracks {
		if o == t {
			p.tracks = append(p.tracks[:i], p.tracks[i+1:]...)
			return
		}
	}
}

// Add registers the next frame of a track and returns its stamp.
func (t *trackClock) Add(encoding uint8, ssrc, timestamp uint32, arrived int64) packetTime {
	s, resumes, muted := t.current, arrived, t.muted
	t.muted = false
	if s != nil && s.encoding == encoding && s.ssrc == ssrc {
		ahead := int64(int32(timestamp - s.last))
		passed, gap := t.nanoseconds(ahead), arrived-s.arrived
		caughtUp := s.backlog && passed > 0 && gap > passed/2
		if !caughtUp && (gap < clockPause || passed > gap-clockPause && passed < gap+clockPause) {
			s.ticks, s.last = s.ticks+ahead, timestamp
			s.note(arrived, t.nanoseconds(s.ticks))
			return packetTime{s, t.nanoseconds(s.ticks)}
		}
		if gap >= backlogGap && passed >= 0 && !muted {
			resumes = min(t.participant.Time(packetTime{s, t.nanoseconds(s.ticks + ahead)}), arrived)
		}
	}
	t.current = &span{
		encoding: encoding, ssrc: ssrc, last: timestamp, arrived: arrived, windowStart: arrived,
		minDelay: [2]int64{arrived, arrived}, started: arrived, resumes: resumes,
	}
	return packetTime{t.current, 0}
}

func (t *trackClock) nanoseconds(ticks int64) int64 {
	return ticks/t.rate*second + ticks%t.rate*second/t.rate
}

func (s *span) note(arrived, media int64) {
	s.arrived = arrived
	if waited := arrived - s.started; s.resumes < s.started && waited < clockPause && media-waited > clockPause {
		s.backlog = true
	}
	if arrived-s.windowStart >= clockWindow {
		s.minDelay[1], s.minDelay[0], s.windowStart = s.minDelay[0], arrived-media, arrived
	}
	s.minDelay[0] = min(s.minDelay[0], arrived-media)
}

// delay returns arrival time minus media time for the fastest packets.
func (s *span) delay() int64 { return min(s.minDelay[0], s.minDelay[1]) }

// Report applies the latest sender report of a track. The same report may be passed more than once.
func (t *trackClock) Report(c relay.Clock) {
	s := t.current
	if s == nil || c.NTP == 0 || c.Spatial != s.encoding {
		return
	}
	media := t.nanoseconds(s.ticks + int64(int32(c.RTP-s.last)))
	if off := media + s.delay() - c.Arrived; off > maxReportSkew || off < -maxReportSkew {
		return
	}
	ntp := nanoseconds(c.NTP) - media
	if behind := ntp - s.ntp; s.known && behind > clockStep {
		// An overloaded sender has dropped samples. Its frames now appear to arrive later by the same amount, so the
		// previous minimum delay would place them too early.
		s.minDelay[0], s.minDelay[1] = s.minDelay[0]+behind, s.minDelay[1]+behind
	}
	s.ntp, s.known = ntp, true
}

// nanoseconds converts a 32.32 fixed-point number of seconds to nanoseconds.
func nanoseconds(ntp uint64) int64 {
	return int64(ntp>>32)*second + int64(ntp&(1<<32-1)*second>>32)
}

// Settle finalizes the times of all frames added so far.
func (p *participantClock) Settle() {
	for _, t := range p.tracks {
		if t.current != nil {
			t.current.offset, t.current.set = t.current.settled(p), true
		}
	}
}

// settled returns the offset to use, based on the information available now.
func (s *span) settled(p *participantClock) int64 {
	want := s.delay()
	if s.known {
		want = s.ntp + p.delay()
	}
	if off := want - s.offset; s.set && off > -clockJump && off < clockJump {
		return s.offset + max(-clockStep, min(clockStep, off))
	}
	return want
}

// delay returns arrival time minus the participant's clock time, for the fastest packets across all its tracks.
func (p *participantClock) delay() int64 {
	lowest := int64(1<<63 - 1)
	for _, t := range p.tracks {
		if t.current != nil && t.current.known {
			lowest = min(lowest, t.current.delay()-t.current.ntp)
		}
	}
	return lowest
}

// MediaTime returns the frame's time since the start of its span of continuous timestamps.
func (s packetTime) MediaTime() time.Duration { return time.Duration(s.media) }

// Time returns the best current estimate of when a frame was captured.
func (p *participantClock) Time(s packetTime) int64 {
	if s.s.backlog {
		return s.media + min(s.s.resumes, s.s.delay())
	}
	if s.s.set {
		return s.media + s.s.offset
	}
	return s.media + s.s.settled(p)
}
