// Package leaky implements a leaky bucket rate limiter for packets, bytes or requests. Bucket is for code that has a
// single owner, such as the packet path. Limiter adds a lock, and Keyed keeps one bucket per client.
package leaky

import "time"

// Bucket is a leaky bucket. Admitted traffic fills it, and it drains at a constant rate. Sizes and amounts share one
// unit, and rates are in that unit per second. The now argument is in nanoseconds on any monotonic clock. The zero
// value is an empty bucket. It is not safe for concurrent use.
type Bucket struct {
	level float64
	at    int64
}

// Level returns the bucket's fill level at time now.
func (b *Bucket) Level(now int64, rate float64) float64 {
	if now > b.at {
		b.level = max(0, b.level-rate*float64(now-b.at)/float64(time.Second))
		b.at = now
	}
	return b.level
}

// Take adds n to the bucket unless that would exceed size, and reports whether it did.
func (b *Bucket) Take(n float64, now int64, rate, size float64) bool {
	if b.Level(now, rate)+n > size {
		return false
	}
	b.level += n
	return true
}

// Add adds n even if that overfills the bucket. Take then fails until the excess has drained.
func (b *Bucket) Add(n float64, now int64, rate float64) { b.level = b.Level(now, rate) + n }

// AddUpTo is like Add but caps the level at limit, which bounds how long Take can fail.
func (b *Bucket) AddUpTo(limit, n float64, now int64, rate float64) {
	b.level = min(b.Level(now, rate)+n, limit)
}

// Resize adjusts the level when the bucket's size changes, so that the free space stays the same. If the new size is
// smaller than the free space, the bucket becomes empty.
func (b *Bucket) Resize(from, to float64) { b.level = max(0, b.level+to-from) }

// Wait returns the time until the level has drained to size.
func (b *Bucket) Wait(now int64, rate, size float64) time.Duration {
	over := b.Level(now, rate) - size
	if over <= 0 {
		return 0
	}
	return time.Duration(over/rate*float64(time.Second)) + 1
}
