package segment

import "time"

const (
	// stallDuration is the delay after which packets that arrive in one burst have waited somewhere, as in the socket
	// of a frozen node. Packets at their usual pace come from a sender whose RTP clock has paused.
	stallDuration = 2 * time.Second
	// A burst is at least burstDuration of audio that arrives burstSpeed times faster than real time.
	burstDuration = 100 * time.Millisecond
	burstSpeed    = 4
)

// backlog dates the packets of a burst by their RTP timestamps, and all others by their arrival.
type backlog struct {
	previous  time.Time // the date of the previous packet
	timestamp uint32    // of the previous packet

	resumed time.Time     // the first arrival after a stall; zero once packets arrive at their usual pace
	origin  time.Time     // the date of that packet if it was only delayed
	audio   time.Duration // since that packet
}

// date returns when a packet would have arrived without a stall. It takes the packets in order.
func (b *backlog) date(p packet) time.Time {
	passed := time.Duration(int32(p.Timestamp-b.timestamp)) * time.Second / clockRate
	date, waited := p.arrival, p.arrival.Sub(b.resumed)
	b.audio += passed
	switch {
	case b.previous.IsZero(), passed < 0:
		b.resumed = time.Time{}
	case !b.resumed.IsZero() && waited < max(b.audio/burstSpeed, burstDuration):
		if sent := b.origin.Add(b.audio); b.audio >= max(waited*burstSpeed, burstDuration) && sent.Before(date) {
			date = sent
		}
	case b.resumed.IsZero() && p.arrival.Sub(b.previous)-passed >= stallDuration:
		b.resumed, b.origin, b.audio = p.arrival, b.previous.Add(passed), 0
	default:
		b.resumed = time.Time{}
	}
	b.previous, b.timestamp = date, p.Timestamp
	return date
}
