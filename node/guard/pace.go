package guard

import (
	"maps"
	"sync"
	"time"

	"maille/relay/leaky"
)

// Pace is a per-client rate limiter. It allows each client Rate events per second, with bursts of up to Burst. It is
// safe for concurrent use once its exported fields are set.
type Pace struct {
	Rate, Burst float64
	// Most is the maximum number of clients tracked. At the limit, idle clients are evicted; if none are idle, new
	// clients are allowed without being tracked.
	Most int

	mu      sync.Mutex // guards the fields below
	epoch   time.Time  // zero point of the buckets' clock
	buckets map[string]leaky.Bucket
}

// Exhausted reports whether Take would reject the client at time now. It does not count an event.
func (p *Pace) Exhausted(client string, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	b, known := p.buckets[client]
	return known && !b.Take(1, int64(now.Sub(p.epoch)), p.Rate, p.Burst)
}

// Take reports whether the client is within its rate limit at time now, and counts the event if so.
func (p *Pace) Take(client string, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.buckets == nil {
		p.buckets, p.epoch = make(map[string]leaky.Bucket), now
	}
	at := int64(now.Sub(p.epoch))
	b, known := p.buckets[client]
	if !b.Take(1, at, p.Rate, p.Burst) {
		return false
	}
	if !known && len(p.buckets) >= p.Most {
		maps.DeleteFunc(p.buckets, func(_ string, b leaky.Bucket) bool { return b.Level(at, p.Rate) == 0 })
		if len(p.buckets) >= p.Most {
			return true
		}
	}
	p.buckets[client] = b
	return true
}
