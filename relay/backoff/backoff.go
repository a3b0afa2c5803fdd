// Package backoff computes retry delays. It reads no clock and draws no random numbers, so any package may use it.
package backoff

import "time"

// Exponential is a delay that starts at Initial and doubles after each failure, up to Max.
type Exponential struct{ Initial, Max time.Duration }

// Delay returns the delay before a retry. retries is the number of earlier retries.
func (e Exponential) Delay(retries int) time.Duration {
	delay := e.Initial
	for ; retries > 0 && delay < e.Max; retries-- {
		delay *= 2
	}
	return min(delay, e.Max)
}

// Jittered returns between half and all of Delay, for a random number from 0 to 1, so that clients that failed together
// do not retry together.
func (e Exponential) Jittered(retries int, random float64) time.Duration {
	half := e.Delay(retries) / 2
	return half + time.Duration(random*float64(half))
}
