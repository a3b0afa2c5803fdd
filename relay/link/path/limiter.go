package path

import "maille/relay/leaky"

// Limiter is a leaky bucket with an adjustable rate and burst size. Audio must not be delayed, so it is sent
// immediately but still counts against the limit, which makes other traffic wait longer.
type Limiter struct {
	bucket leaky.Bucket
	rate   float64 // bytes per second; 0 means unlimited
	burst  float64 // bytes
}

func (l *Limiter) Set(rate, burst float64, now int64) {
	if l.rate > 0 {
		l.bucket.Level(now, l.rate)
		l.bucket.Resize(l.burst, burst)
	}
	l.rate, l.burst = rate, burst
}

// Room returns how many bytes may be sent now. It is negative if the limit has been exceeded.
func (l *Limiter) Room(now int64) float64 { return l.burst - l.bucket.Level(now, l.rate) }

// Take charges n sent bytes to the limiter.
func (l *Limiter) Take(n int, now int64) {
	const longestDebt = 0.25 // seconds
	l.bucket.AddUpTo(l.burst+longestDebt*l.rate, float64(n), now, l.rate)
}

// Wait returns the time until more bytes may be sent, in nanoseconds.
func (l *Limiter) Wait(now int64) int64 {
	if l.rate == 0 || l.Room(now) > 0 {
		return 0
	}
	return int64(l.bucket.Wait(now, l.rate, l.burst-1))
}

// Limits reports whether a rate limit is set.
func (l *Limiter) Limits() bool { return l.rate > 0 }
