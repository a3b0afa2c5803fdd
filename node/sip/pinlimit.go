package sip

import (
	"maps"
	"strings"
	"sync"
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
	mu      sync.Mutex // guards the fields below
	numbers map[string]leaky.Bucket
	trunks  map[string]leaky.Bucket
}

// guessLimit returns the key under which a caller's attempts are counted, the burst size, and the rate per second. For
// a withheld number, trunks send a word such as "anonymous" (RFC 3323, section 4.1.1.3).
func (c caller) guessLimit() (key string, burst, rate float64) {
	if strings.ContainsAny(c.calling, "0123456789") {
		return c.calling, perNumber, perNumberRate
	}
	return "\x00" + c.trunk, anonymousShare * perTrunk, anonymousShare * perTrunkRate
}

// allowed reports whether the caller may try another PIN.
func (g *pinLimiter) allowed(c caller, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	key, burst, rate := c.guessLimit()
	number, trunk := g.numbers[key], g.trunks[c.trunk]
	return number.Level(now.UnixNano(), rate) <= burst-1 && trunk.Level(now.UnixNano(), perTrunkRate) <= perTrunk-1
}

// recordFailure counts a PIN that matches no meeting.
func (g *pinLimiter) recordFailure(c caller, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.numbers == nil {
		g.numbers, g.trunks = make(map[string]leaky.Bucket), make(map[string]leaky.Bucket)
	}
	at := now.UnixNano()
	if len(g.numbers) >= maxNumbers {
		maps.DeleteFunc(g.numbers, func(_ string, b leaky.Bucket) bool { return b.Level(at, perNumberRate) < 1 })
	}
	key, burst, rate := c.guessLimit()
	number, trunk := g.numbers[key], g.trunks[c.trunk]
	number.AddUpTo(burst, 1, at, rate)
	trunk.AddUpTo(perTrunk, 1, at, perTrunkRate)
	if len(g.numbers) < maxNumbers {
		g.numbers[key] = number
	}
	g.trunks[c.trunk] = trunk
}
