package sip

import (
	"sync"
	"time"

	"maille/relay/leaky"
)

const (
	// A node sends a burst of hookBurst requests to the PIN hook, and then hookRate per second. Three nodes then stay
	// below La Suite Meet's default limit of 300 per minute.
	hookBurst = 20
	hookRate  = 1.0
	// Half of the burst is reserved for numbers that have caused no request within hookNumberInterval, so that a caller
	// who guesses PINs does not delay the others.
	hookNumberInterval = time.Minute
	// hookTrunkShare is the part of the reserve, and of the rate, that one trunk can claim for such numbers. A caller can
	// change numbers, but not trunks.
	hookTrunkShare = 0.5
)

// hookLimiter rate-limits a node's requests to the PIN hook. It is safe for concurrent use.
type hookLimiter struct {
	mu      sync.Mutex // guards the fields below
	epoch   time.Time  // zero point of node's clock
	node    leaky.Bucket
	numbers leaky.Keyed
	trunks  leaky.Keyed // counts only the use of the reserve
}

func newHookLimiter(now time.Time) *hookLimiter {
	return &hookLimiter{
		epoch:   now,
		numbers: leaky.Keyed{Rate: 1 / hookNumberInterval.Seconds(), Burst: 1, MaxKeys: maxNumbers},
		trunks:  leaky.Keyed{Rate: hookTrunkShare * hookRate, Burst: hookTrunkShare * hookBurst / 2, MaxKeys: maxNumbers},
	}
}

// take reports whether a request for a caller may be sent now, and counts it if so.
func (l *hookLimiter) take(c caller, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	at := int64(now.Sub(l.epoch))
	if !l.node.Take(1, at, hookRate, hookBurst/2) {
		if l.numbers.Exhausted(c.calling, now) || l.trunks.Exhausted(c.trunk, now) || !l.node.Take(1, at, hookRate, hookBurst) {
			return false
		}
		l.trunks.Take(c.trunk, now)
	}
	l.numbers.Take(c.calling, now)
	return true
}
