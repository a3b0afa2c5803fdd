package webhook

import "time"

// maxClockLead limits how far a clock follows a peer that is ahead. Events expire later by the same amount.
const maxClockLead = 10 * time.Minute

// clock is the time that orders events, in Unix nanoseconds. Each node advances its clock to those of its peers, so the
// clocks differ by no more than a link's latency, which is less than the time between a cause and its effect.
type clock struct {
	value int64
	at    time.Time
}

func (c *clock) read(now time.Time) int64 {
	return max(c.value+int64(now.Sub(c.at)), now.UnixNano())
}

func (c *clock) follow(peer int64, now time.Time) {
	*c = clock{max(c.read(now), min(peer, now.Add(maxClockLead).UnixNano())), now}
}
