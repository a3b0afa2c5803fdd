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
		count uint8
		seq   uint32 // low bits of the extended sequence number
		at    int64
	}
}

// allow reports whether the extended sequence number ext may be requested now, and counts the request.
func (c *upstreamNACKs) allow(now, ext int64) bool {
	seq := uint32(ext)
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
