package leaky

import (
	"maps"
	"sync"
	"time"
)

// Keyed is a rate limiter with one Bucket per key, such as a client's address. It is safe for concurrent use once its
// exported fields are set.
type Keyed struct {
	// Rate is the number of events per second that each key may have, and Burst how many it may have at once.
	Rate, Burst float64
	// MaxKeys limits the keys that are tracked. At the limit idle keys are evicted. If none is idle, new keys are allowed
	// without being tracked, so that a flood of keys locks nobody out.
	MaxKeys int

	mu      sync.Mutex // guards the fields below
	epoch   time.Time  // zero point of the buckets' clock
	swept   int64      // when idle keys were last looked for
	buckets map[string]Bucket
}

// sweepInterval limits how often a full Keyed looks for idle keys, which takes time proportional to MaxKeys.
const sweepInterval = int64(time.Second)

// Exhausted reports whether Take would refuse the key. It does not count an event.
func (k *Keyed) Exhausted(key string, now time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	b, known := k.buckets[key]
	return known && !b.Take(1, int64(now.Sub(k.epoch)), k.Rate, k.Burst)
}

// Take reports whether the key is within its limit, and counts the event if so.
func (k *Keyed) Take(key string, now time.Time) bool { return k.TakeN(key, 1, now) }

// Refund reverses one Take.
func (k *Keyed) Refund(key string, now time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if b, known := k.buckets[key]; known {
		b.level = max(0, b.Level(int64(now.Sub(k.epoch)), k.Rate)-1)
		k.buckets[key] = b
	}
}

// TakeN is like Take for n events or bytes. It counts all of them or none.
func (k *Keyed) TakeN(key string, n int, now time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.buckets == nil {
		k.buckets, k.epoch, k.swept = make(map[string]Bucket), now, -sweepInterval
	}
	at := int64(now.Sub(k.epoch))
	b, known := k.buckets[key]
	if !b.Take(float64(n), at, k.Rate, k.Burst) {
		return false
	}
	if !known && len(k.buckets) >= k.MaxKeys && at-k.swept >= sweepInterval {
		k.swept = at
		maps.DeleteFunc(k.buckets, func(_ string, b Bucket) bool { return b.Level(at, k.Rate) == 0 })
	}
	if known || len(k.buckets) < k.MaxKeys {
		k.buckets[key] = b
	}
	return true
}
