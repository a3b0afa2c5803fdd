package rtc

import "maille/node/rtc/sdp"

// LiveKit's SDKs add an m-line for every track that they publish, and an m-line can never be removed. It can only be
// recycled, with a new mid and possibly another kind, after either side has rejected it (RFC 9429 section 5.2.2).
//
// With protocol 19, a client rejects the m-line of an unpublished track itself. Otherwise it leaves the m-line inactive,
// so each screen share would add about 8 kB to all later offers. The node rejects those m-lines once there are many.

const (
	// maxInactive is how many inactive m-lines the node keeps open. A client that reactivates m-lines instead of adding
	// new ones never has more, because it cannot send in more than this at a time.
	maxInactive = sdp.MaxOfferSections
	// maxInactiveSmallBundle replaces maxInactive with Options.SmallBundle. It is half of the m-lines that
	// SubscriptionLimits reserves for the client.
	maxInactiveSmallBundle = 8
)

// rejectSurplus rejects the inactive sections of a client's offer that exceed the limit. It keeps the first ones, which
// may carry the transport. The caller holds mu.
func (d *downlink) rejectSurplus() {
	keep := maxInactive
	if d.peer.options.SmallBundle {
		keep = maxInactiveSmallBundle
	}
	for _, s := range d.peer.sections {
		if !s.theirs.Open || !s.theirs.Idle() {
			continue
		}
		if keep--; keep < 0 {
			s.codecs = nil
		}
	}
}
