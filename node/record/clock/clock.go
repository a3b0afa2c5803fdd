// Package clock tells when the frames of a recording were captured, on one time line for all tracks.
//
// Frames carry RTP timestamps, which begin anywhere and run by the clock of the sender. Sender reports
// tie those of all tracks of one participant to that participant's own clock, so that sound and
// picture fit. What ties participants to each other, and to real time, is when their packets arrive:
// the least delay that was seen lately counts as none. The package is pure; times are nanoseconds of
// relay.Now.
//
// Times are final when Settle has been called. Until then a late sender report moves all frames since
// the last call, so that also the first seconds of a track are right.
package clock

import (
	"time"

	"maille/relay"
)

const (
	second = 1e9
	// window is how long a least delay counts, so that it follows clocks that run apart.
	window = 30 * second
	// step is how far one Settle moves a track whose time was a little wrong: too little to be heard.
	// An error of more than jump is put right at once.
	step, jump = 20 * 1e6, 120 * 1e6
	// pause is a gap between arrivals after which timestamps may not have gone on with the time: a
	// browser whose microphone is taken away counts no samples.
	pause = 300 * 1e6
	// plausible bounds the difference between what a sender report says and when it came. One about
	// an older stream is off by hours.
	plausible = 2 * second
)

// Participant is the clock of one sender.
type Participant struct {
	tracks []*Track
}

// Track is the time line of one track.
type Track struct {
	of   *Participant
	rate int64 // Hz
	now  *stretch
}

// stretch is a part of a track in which timestamps run on evenly.
type stretch struct {
	encoding uint8
	ssrc     uint32
	last     uint32 // RTP timestamp
	ticks    int64  // last without wrapping
	arrived  int64  // when the last frame came

	least  [2]int64 // arrival less media time: the least in this window and in the one before
	began  int64    // this window
	ntp    int64    // the sender's time less media time, valid if known
	known  bool
	offset int64 // recording time less media time
	set    bool
}

// Stamp is the time of a frame, which can still change.
type Stamp struct {
	s     *stretch
	media int64
}

// Track adds a track whose timestamps run at rate, in Hz.
func (p *Participant) Track(rate uint32) *Track {
	t := &Track{of: p, rate: int64(rate)}
	p.tracks = append(p.tracks, t)
	return t
}

// Remove forgets a track that has ended.
func (p *Participant) Remove(t *Track) {
	for i, o := range p.tracks {
		if o == t {
			p.tracks = append(p.tracks[:i], p.tracks[i+1:]...)
			return
		}
	}
}

// Add returns the time of the next frame of a track.
func (t *Track) Add(encoding uint8, ssrc, timestamp uint32, arrived int64) Stamp {
	s := t.now
	if s != nil && s.encoding == encoding && s.ssrc == ssrc {
		ahead := int64(int32(timestamp - s.last))
		passed, gap := t.nanoseconds(ahead), arrived-s.arrived
		if gap < pause || passed > gap-pause && passed < gap+pause {
			s.ticks, s.last = s.ticks+ahead, timestamp
			s.note(arrived, t.nanoseconds(s.ticks))
			return Stamp{s, t.nanoseconds(s.ticks)}
		}
	}
	s = &stretch{encoding: encoding, ssrc: ssrc, last: timestamp, arrived: arrived, began: arrived, least: [2]int64{arrived, arrived}}
	t.now = s
	return Stamp{s, 0}
}

func (t *Track) nanoseconds(ticks int64) int64 {
	return ticks/t.rate*second + ticks%t.rate*second/t.rate
}

func (s *stretch) note(arrived, media int64) {
	s.arrived = arrived
	if arrived-s.began >= window {
		s.least[1], s.least[0], s.began = s.least[0], arrived-media, arrived
	}
	s.least[0] = min(s.least[0], arrived-media)
}

// delay is arrival less media time for the fastest packets.
func (s *stretch) delay() int64 { return min(s.least[0], s.least[1]) }

// Report takes the newest sender report of a track; reports may come again.
func (t *Track) Report(c relay.Clock) {
	s := t.now
	if s == nil || c.NTP == 0 || c.Spatial != s.encoding {
		return
	}
	media := t.nanoseconds(s.ticks + int64(int32(c.RTP-s.last)))
	if off := media + s.delay() - c.Arrived; off > plausible || off < -plausible {
		return
	}
	ntp := nanoseconds(c.NTP) - media
	if behind := ntp - s.ntp; s.known && behind > step {
		// An overloaded sender has lost samples. Its frames seem to arrive later by as much, and the least delay from
		// before would date them too early.
		s.least[0], s.least[1] = s.least[0]+behind, s.least[1]+behind
	}
	s.ntp, s.known = ntp, true
}

// nanoseconds converts 32.32 fixed point seconds.
func nanoseconds(ntp uint64) int64 {
	return int64(ntp>>32)*second + int64(ntp&(1<<32-1)*second>>32)
}

// Settle makes the times of all frames so far final.
func (p *Participant) Settle() {
	for _, t := range p.tracks {
		if t.now != nil {
			t.now.offset, t.now.set = t.now.settled(p), true
		}
	}
}

// settled is what the offset should be by what is known now.
func (s *stretch) settled(p *Participant) int64 {
	want := s.delay()
	if s.known {
		want = s.ntp + p.delay()
	}
	if off := want - s.offset; s.set && off > -jump && off < jump {
		return s.offset + max(-step, min(step, off))
	}
	return want
}

// delay is arrival less the participant's time for the fastest packets of all its tracks.
func (p *Participant) delay() int64 {
	least := int64(1<<63 - 1)
	for _, t := range p.tracks {
		if t.now != nil && t.now.known {
			least = min(least, t.now.delay()-t.now.ntp)
		}
	}
	return least
}

// MediaTime returns how long a stretch of timestamps has lasted at a frame.
func (s Stamp) MediaTime() time.Duration { return time.Duration(s.media) }

// Time returns when a frame was captured, as far as it is known.
func (p *Participant) Time(s Stamp) int64 {
	if s.s.set {
		return s.media + s.s.offset
	}
	return s.media + s.s.settled(p)
}
