package bwe

import (
	"math"
	"time"
)

// transitTTL is how long a transit measurement stays valid. At high rates a measurement is made every 25 ms, but some
// are lost.
const transitTTL = int64(300 * time.Millisecond)

// transit tracks the delay of the network path alone, excluding time spent in the process at either end. Under high CPU
// load, ordinary datagrams are also delayed by those processes.
type transit struct {
	base  minWindow
	queue float64 // nanoseconds above the minimum delay of the last 30 seconds
	at    int64   // time of the measurement; 0 if there has been none
}

// Transit records the one-way delay (receiver's clock minus sender's clock) of a packet that was not held up by either
// process. The measurement serves as an upper bound on the estimated queueing delay.
func (e *Estimator) Transit(now, delay int64) {
	e.transit.queue, e.transit.at = float64(delay-e.transit.base.add(now, delay)), now
}

// bound returns an upper bound on the queueing delay, or infinity if there is no recent measurement.
func (t *transit) bound(now int64) float64 {
	if t.at == 0 || now-t.at > transitTTL {
		return math.Inf(1)
	}
	return t.queue
}
