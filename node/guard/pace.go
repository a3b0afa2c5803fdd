package guard

import (
	"maps"
	"sync"
	"time"

	"maille/relay/leaky"
)

// Pace bounds how often each of many clients does something: Rate times a second, after a pause
// Burst times at once. It is safe for concurrent use once its exported fields are set.
type Pace struct {
	Rate, Burst float64
	// Most bounds how many clients are counted. Beyond it those are forgotten who have done
	// nothing lately, and if there are none newcomers are not counted.
	Most int

	mu    sync.Mutex // guards all below
	began time.Time  // of the buckets' clock
	held  map[string]leaky.Bucket
}

// Exhausted reports whether Take would refuse the client at now. It counts nothing.
func (p *Pace) Exhausted(who string, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	b, known := p.held[who]
	return known && !b.Take(1, int64(now.Sub(p.began)), p.Rate, p.Burst)
}

// Take reports whether a client may do it at now, and if so counts it.
func (p *Pace) Take(who string, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held == nil {
		p.held, p.began = make(map[string]leaky.Bucket), now
	}
	at := int64(now.Sub(p.began))
	b, known := p.held[who]
	if !b.Take(1, at, p.Rate, p.Burst) {
		return false
	}
	if !known && len(p.held) >= p.Most {
		maps.DeleteFunc(p.held, func(_ string, b leaky.Bucket) bool { return b.Level(at, p.Rate) == 0 })
		if len(p.held) >= p.Most {
			return true
		}
	}
	p.held[who] = b
	return true
}
