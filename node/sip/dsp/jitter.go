package dsp

import (
	"slices"
	"time"
)

const (
	// jitterWindow is the number of packets over which jitter is estimated (8 s).
	jitterWindow = 400
	// jitterPercentile is the percentage of packets that should arrive before their playout time.
	jitterPercentile = 98
	// initialJitter is the jitter assumed until enough packets have arrived to measure it.
	initialJitter = int64(15 * time.Millisecond)
)

// jitterEstimator measures how late the packets of a stream arrive. The minimum network delay cannot be measured and is
// not needed, because it is included in base.
type jitterEstimator struct {
	late  [jitterWindow]int64 // arrival time minus media time of recent packets, in nanoseconds
	work  [jitterWindow]int64
	count int

	base   int64 // minimum of late
	jitter int64 // lateness relative to base, at jitterPercentile
}

// observe records a packet's arrival time and the media time at which it starts.
func (d *jitterEstimator) observe(arrived, start int64) {
	late := arrived - start
	d.late[d.count%jitterWindow] = late
	if d.count++; d.count > 1 && late >= d.base && d.count%16 != 0 {
		return
	}
	n := min(d.count, jitterWindow)
	copy(d.work[:n], d.late[:n])
	slices.Sort(d.work[:n])
	d.base = d.work[0]
	d.jitter = d.work[(n-1)*jitterPercentile/100] - d.base
	if n < 50 {
		d.jitter = max(d.jitter, initialJitter)
	}
}
