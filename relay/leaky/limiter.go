package leaky

import (
	"sync"
	"time"
)

// Limiter is a Bucket with a fixed rate and size. It is safe for concurrent use once its exported fields are set.
type Limiter struct {
	// Rate is the amount allowed per second, and Burst the amount allowed after a pause.
	Rate, Burst float64

	mu     sync.Mutex // guards the fields below
	epoch  time.Time  // zero point of the bucket's clock
	bucket Bucket
}

// Every returns a Limiter that allows one event per interval.
func Every(interval time.Duration) Limiter { return Limiter{Rate: 1 / interval.Seconds(), Burst: 1} }

// Take reports whether an event is within the limit, and counts it if so.
func (l *Limiter) Take(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bucket.Take(1, l.clock(now), l.Rate, l.Burst)
}

// Reserve counts an amount, and returns how long the caller must wait before it uses that amount.
func (l *Limiter) Reserve(n int, now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	at := l.clock(now)
	l.bucket.Add(float64(n), at, l.Rate)
	return l.bucket.Wait(at, l.Rate, l.Burst)
}

// Cancel returns a reserved amount that the caller has stopped waiting for.
func (l *Limiter) Cancel(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bucket.level = max(0, l.bucket.level-float64(n))
}

// clock uses the monotonic reading of now, which UnixNano would discard.
func (l *Limiter) clock(now time.Time) int64 {
	if l.epoch.IsZero() {
		l.epoch = now
	}
	return int64(now.Sub(l.epoch))
}
