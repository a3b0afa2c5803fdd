package receive

import (
	"slices"
	"time"

	"maille/bench/load/result"
)

const (
	// maxNACKs limits the number of missing packets that a stream requests. Browsers have a similar limit, above which
	// they request a keyframe instead.
	maxNACKs = 256
	// reorderWait is how long a packet may be missing before it is NACKed. The NACK is repeated every retryInterval, at
	// most maxRetries times. These values are close to Chromium's.
	reorderWait   = 10 * time.Millisecond
	retryInterval = 100 * time.Millisecond
	maxRetries    = 10
)

// stream counts the packets of one SSRC.
type stream struct {
	ssrc  uint32
	count *result.Count // shared by all audio or all video streams

	track     *track     // the track named by the latest stamp
	unstamped *unstamped // allocated when a video packet first needs it

	arrivals
	received, missing int64
	// startSeq is the highest sequence number when the counters were last reset. Earlier packets are not included in
	// count.Lost, so their late arrival must not decrement it.
	startSeq uint16
	recent   bool   // packets up to startSeq can still arrive
	cycles   uint16 // number of sequence number wraparounds
	nacks    []pendingNACK
	jitter   int64 // RFC 3550 section 6.4.1, in ns
	transit  int64
	// The latest sender report: the middle 32 bits of its NTP timestamp, and its arrival time.
	senderReport uint32
	reportedAt   int64
	// Counts at the last receiver report.
	reportedReceived, reportedExpected int64
}

// pendingNACK is a missing packet that is to be requested.
type pendingNACK struct {
	seq     uint16
	retries int
	due     int64 // time of the next request
}

// add counts a packet and reports whether its sequence number is new. A packet that arrives late no longer counts as
// lost.
func (s *stream) add(seq uint16, at int64, repair bool) bool {
	before := s.newest
	ahead, fresh := s.arrivals.add(seq)
	switch {
	case !fresh:
		if !repair { // RTX duplicates are bandwidth probes, so do not count them
			s.count.Repeated++
		}
		return false
	case ahead > 0:
		s.recent = s.recent && seq-s.startSeq < window
		s.missing += int64(ahead - 1)
		s.count.Lost += int64(ahead - 1)
		for i := 1; i < ahead && len(s.nacks) < maxNACKs; i++ {
			s.nacks = append(s.nacks, pendingNACK{before + uint16(i), 0, at + int64(reorderWait)})
		}
		if seq < before {
			s.cycles++
		}
	case ahead < 0:
		s.missing--
		if !s.recent || int16(seq-s.startSeq) > 0 {
			s.count.Lost--
		}
		if repair {
			s.count.Repaired++
		} else {
			s.count.Late++
		}
		s.nacks = slices.DeleteFunc(s.nacks, func(w pendingNACK) bool { return w.seq == seq })
	}
	s.received++
	return true
}

// begin records that the counters have been reset.
func (s *stream) begin() { s.startSeq, s.recent = s.newest, true }

// requests appends the sequence numbers that are due to be NACKed to out.
func (s *stream) requests(at int64, out []uint16) []uint16 {
	if len(s.nacks) == 0 {
		return out
	}
	s.nacks = slices.DeleteFunc(s.nacks, func(w pendingNACK) bool { return w.retries == maxRetries })
	for i := range s.nacks {
		if w := &s.nacks[i]; w.due <= at {
			w.retries++
			w.due = at + int64(retryInterval)
			out = append(out, w.seq)
		}
	}
	return out
}

// cancelRetries stops repeating NACKs that were already sent, because playback has continued without those packets.
func (s *stream) cancelRetries() {
	if len(s.nacks) > 0 {
		s.nacks = slices.DeleteFunc(s.nacks, func(w pendingNACK) bool { return w.retries > 0 })
	}
}

// updateJitter updates the jitter estimate with a packet's transit time.
func (s *stream) updateJitter(transit int64) {
	if s.transit != 0 {
		s.jitter += (max(transit-s.transit, s.transit-transit) - s.jitter) / 16
	}
	s.transit = transit
}

// extended returns the extended sequence number for receiver reports (RFC 3550 section 6.4.1).
func (s *stream) extended() uint32 { return uint32(s.cycles)<<16 | uint32(s.newest) }

// fraction returns the fraction of packets lost since the last call, in units of 1/256 (RFC 3550 section 6.4.1).
func (s *stream) fraction() uint8 {
	expected := s.received + s.missing
	lost := expected - s.reportedExpected - (s.received - s.reportedReceived)
	due := expected - s.reportedExpected
	s.reportedExpected, s.reportedReceived = expected, s.received
	if due <= 0 || lost <= 0 {
		return 0
	}
	return uint8(min(lost*256/due, 255))
}
