package phone

import (
	"maps"
	"strings"
	"sync"
	"time"

	"maille/relay/leaky"
)

// Codes that fit no meeting are counted, by calling number and by trunk: a code of ten digits is safe while nobody can
// try many. People who call before their meeting has begun type such codes too, so a trunk may have many of them.
const (
	// A number may try perNumber unknown codes at once, and then one every 10 minutes.
	perNumber     = 10
	perNumberRate = 1.0 / 600
	// A trunk may try perTrunk at once, and then one every 3 s: 30,000 a day, of 10 billion.
	perTrunk     = 500
	perTrunkRate = 1.0 / 3
	// All callers of a trunk who hide their number may try hiddenShare of that together.
	hiddenShare = 0.2
	// maxNumbers bounds how many numbers are counted.
	maxNumbers = 100_000
)

// guesses counts unknown codes. It is safe for concurrent use.
type guesses struct {
	mu      sync.Mutex // guards all below
	numbers map[string]leaky.Bucket
	trunks  map[string]leaky.Bucket
}

// guessLimit returns the key under which the codes of a caller are counted, and how many may be tried at once and
// per second. In place of a hidden number, trunks send a word such as "anonymous" (RFC 3323, section 4.1.1.3).
func (c caller) guessLimit() (key string, most, rate float64) {
	if strings.ContainsAny(c.calling, "0123456789") {
		return c.calling, perNumber, perNumberRate
	}
	return "\x00" + c.trunk, hiddenShare * perTrunk, hiddenShare * perTrunkRate
}

// allowed reports whether a code of this caller may be checked.
func (g *guesses) allowed(c caller, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	key, most, rate := c.guessLimit()
	number, trunk := g.numbers[key], g.trunks[c.trunk]
	return number.Level(now.UnixNano(), rate) <= most-1 && trunk.Level(now.UnixNano(), perTrunkRate) <= perTrunk-1
}

// wrong counts a code that fits no meeting.
func (g *guesses) wrong(c caller, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.numbers == nil {
		g.numbers, g.trunks = make(map[string]leaky.Bucket), make(map[string]leaky.Bucket)
	}
	at := now.UnixNano()
	if len(g.numbers) >= maxNumbers {
		maps.DeleteFunc(g.numbers, func(_ string, b leaky.Bucket) bool { return b.Level(at, perNumberRate) < 1 })
	}
	key, most, rate := c.guessLimit()
	number, trunk := g.numbers[key], g.trunks[c.trunk]
	number.AddUpTo(most, 1, at, rate)
	trunk.AddUpTo(perTrunk, 1, at, perTrunkRate)
	if len(g.numbers) < maxNumbers {
		g.numbers[key] = number
	}
	g.trunks[c.trunk] = trunk
}
