package track

const (
	// nackInterval is the minimum time between two requests for the same packet. It is roughly the round-trip time to
	// the upstream node, so the first request cannot be answered any sooner.
	nackInterval = 50 * 1e6 // nanoseconds
	// maxNACKs limits the number of requests for one packet. After three attempts, the packet would arrive too late to
	// be played.
	maxNACKs = 3
	// nackSlots is roughly the number of packets per encoding that can have requests outstanding.
	nackSlots = 256
)

// upstreamNACKs records which missing packets of one encoding have been requested from the source, so that NACKs from a
// hundred subscribers result in a single request. A newer sequence number replaces an older one in the same slot.
type upstreamNACKs struct {
	slots [nackSlots]struct {
		used  bool
		seq   uint16
		count uint8
		at    int64
	}
}

// allow reports whether seq may be requested now, and counts the request.
func (c *upstreamNACKs) allow(now int64, seq uint16) bool {
	s := &c.slots[seq%nackSlots]
	if !s.used || s.seq != seq {
		s.used, s.seq, s.count, s.at = true, seq, 1, now
		return true
	}
	if s.count >= maxNACKs || now-s.at < nackInterval {
		return false
	}
	s.count++
	s.at = now
	return true
}
