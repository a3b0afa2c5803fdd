package receive

import (
	"slices"
	"time"

	"maille/bench/load/result"
)

const (
	// maxWanted bounds the packets that a stream requests again. Browsers ask for a keyframe then.
	maxWanted = 256
	// reorderWait is how long a packet may be missing before it is requested, retryInterval how long
	// until it is requested again, at most maxRetries times. These are about those of Chromium.
	reorderWait   = 10 * time.Millisecond
	retryInterval = 100 * time.Millisecond
	maxRetries    = 10
)

// stream counts the packets of one SSRC.
type stream struct {
	ssrc  uint32
	count *result.Count // of all streams of this kind

	track     *track     // of its newest stamp
	unstamped *unstamped // nil until a packet of video needs it

	arrivals
	received, missing int64
	// Packets up to begun that arrive late were not counted as lost, because the counts begin after them.
	begun   uint16
	recent  bool   // packets up to begun can still arrive
	cycles  uint16 // how often the sequence number wrapped around
	wanted  []wanted
	jitter  int64 // RFC 3550 section 6.4.1, in ns
	transit int64
	// The newest sender report: the middle of its time, and when it arrived.
	senderReport uint32
	reportedAt   int64
	// Counts at the last receiver report.
	reportedReceived, reportedExpected int64
}

// wanted is a packet that is missing.
type wanted struct {
	seq     uint16
	retries int
	due     int64 // time of the next request
}

// take counts a packet and reports whether it is the first with its sequence number. A late one no longer counts
// as lost.
func (s *stream) take(seq uint16, at int64, repair bool) bool {
	before := s.newest
	ahead, fresh := s.arrivals.take(seq)
	switch {
	case !fresh:
		if !repair { // servers send old packets again to find out the capacity of the path
			s.count.Repeated++
		}
		return false
	case ahead > 0:
		s.recent = s.recent && seq-s.begun < window
		s.missing += int64(ahead - 1)
		s.count.Lost += int64(ahead - 1)
		for i := 1; i < ahead && len(s.wanted) < maxWanted; i++ {
			s.wanted = append(s.wanted, wanted{before + uint16(i), 0, at + int64(reorderWait)})
		}
		if seq < before {
			s.cycles++
		}
	case ahead < 0:
		s.missing--
		if !s.recent || int16(seq-s.begun) > 0 {
			s.count.Lost--
		}
		if repair {
			s.count.Repaired++
		} else {
			s.count.Late++
		}
		s.wanted = slices.DeleteFunc(s.wanted, func(w wanted) bool { return w.seq == seq })
	}
	s.received++
	return true
}

// begin says that the counts begin anew.
func (s *stream) begin() { s.begun, s.recent = s.newest, true }

// requests appends the sequence numbers that are due to be requested.
func (s *stream) requests(at int64, out []uint16) []uint16 {
	if len(s.wanted) == 0 {
		return out
	}
	s.wanted = slices.DeleteFunc(s.wanted, func(w wanted) bool { return w.retries == maxRetries })
	for i := range s.wanted {
		if w := &s.wanted[i]; w.due <= at {
			w.retries++
			w.due = at + int64(retryInterval)
			out = append(out, w.seq)
		}
	}
	return out
}

// moveOn gives up on packets that were requested before, because the picture goes on without them.
func (s *stream) moveOn() {
	if len(s.wanted) > 0 {
		s.wanted = slices.DeleteFunc(s.wanted, func(w wanted) bool { return w.retries > 0 })
	}
}

// timed updates the jitter with a packet's transit time.
func (s *stream) timed(transit int64) {
	if s.transit != 0 {
		s.jitter += (max(transit-s.transit, s.transit-transit) - s.jitter) / 16
	}
	s.transit = transit
}

// extended returns the extended sequence number for receiver reports (RFC 3550 section 6.4.1).
func (s *stream) extended() uint32 { return uint32(s.cycles)<<16 | uint32(s.newest) }

// fraction returns the loss since the last call, in 1/256 (RFC 3550 section 6.4.1).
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
