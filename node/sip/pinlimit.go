package sip

import (
	"strings"
	"time"

	"maille/relay/leaky"
)

// PINs that match no meeting are rate-limited per calling number and per trunk, because a ten-digit PIN is only secure
// if it cannot be brute-forced. Callers who dial in before their meeting has started also enter unknown PINs, so the
// per-trunk limit is generous.
const (
	// Each number may try a burst of perNumber unknown PINs, and then one every 10 minutes.
	perNumber     = 10
	perNumberRate = 1.0 / 600
	// Each trunk may try a burst of perTrunk, and then one every 3 s. That is 30,000 a day, out of 10 billion possible
	// PINs.
	perTrunk     = 500
	perTrunkRate = 1.0 / 3
	// All anonymous callers on a trunk share a budget, which is this fraction of the trunk's limit.
	anonymousShare = 0.2
	// maxNumbers limits how many calling numbers are tracked.
	maxNumbers = 100_000
)

// pinLimiter rate-limits attempts with unknown PINs. It is safe for concurrent use.
type pinLimiter struct {
	numbers   leaky.Keyed // by calling number
	anonymous leaky.Keyed // by trunk
	trunks    leaky.Keyed
}

func newPINLimiter() *pinLimiter {
	return &pinLimiter{
		numbers:   leaky.Keyed{Rate: perNumberRate, Burst: perNumber, MaxKeys: maxNumbers},
		anonymous: leaky.Keyed{Rate: anonymousShare * perTrunkRate, Burst: anonymousShare * perTrunk, MaxKeys: maxNumbers},
		trunks:    leaky.Keyed{Rate: perTrunkRate, Burst: perTrunk, MaxKeys: maxNumbers},
	}
}

// callerLimit returns the limiter and the key under which a caller's attempts are counted. For a withheld number, trunks
// send a word such as "anonymous" (RFC 3323, section 4.1.1.3).
func (g *pinLimiter) callerLimit(c caller) (*leaky.Keyed, string) {
	if strings.ContainsAny(c.calling, "0123456789") {
		return &g.numbers, c.calling
	}
	return &g.anonymous, c.trunk
}

// allowed reports whether the caller may try another PIN.
func (g *pinLimiter) allowed(c caller, now time.Time) bool {
	limiter, key := g.callerLimit(c)
	return !limiter.Exhausted(key, now) && !g.trunks.Exhausted(c.trunk, now)
}

// recordFailure counts a PIN that matches no meeting.
func (g *pinLimiter) recordFailure(c caller, now time.Time) {
	limiter, key := g.callerLimit(c)
	limiter.Take(key, now)
	g.trunks.Take(c.trunk, now)
}

// forgive reverses recordFailure for a PIN whose meeting has started since.
func (g *pinLimiter) forgive(c caller, now time.Time) {
	limiter, key := g.callerLimit(c)
	limiter.Refund(key, now)
	g.trunks.Refund(c.trunk, now)
}
