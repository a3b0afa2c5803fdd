package bwe

const (
	trainMinPackets = 3
	// The longest gap between packets may be at most trainMaxGapRatio times the average gap.
	trainMaxGapRatio = 2
	// The delay must grow by at least trainMinGrowth nanoseconds from the first packet to the last.
	trainMinGrowth = 10e6
	// The capacity has dropped if the train's receive rate is below capacityDropShare times the average rate.
	capacityDropShare = 0.6
)

// train summarises the consecutive packets of one report as a packet train. Packets that have waited in a queue arrive
// evenly spaced, at the capacity of the path. A few such packets with increasing delays therefore reveal a drop in
// capacity without waiting for another report.
type train struct {
	n                     int   // number of packets, excluding the first
	bytes                 int   // total size, excluding the first packet
	first, last           int64 // arrival times of the first and last packets
	firstDelay, lastDelay int64 // delays of the first and last packets
	gap                   int64 // longest time between two packets
}

func (t *train) onReceived(at, delay int64, size int) {
	switch {
	case t.last == 0:
		t.first, t.last, t.firstDelay, t.lastDelay = at, at, delay, delay
	case at >= t.last:
		t.gap = max(t.gap, at-t.last)
		t.n++
		t.bytes += size
		t.last, t.lastDelay = at, delay
	}
}

// capacityDropped reports whether the train shows a capacity far below the average rate.
func (t *train) capacityDropped(average float64) bool {
	span := t.last - t.first
	return t.n+1 >= trainMinPackets && span > 0 && int64(t.n)*t.gap <= trainMaxGapRatio*span && t.lastDelay-t.firstDelay >= trainMinGrowth &&
		t.rate() < capacityDropShare*average
}

// rate returns the receive rate in bytes per second. The packets must not all have the same arrival time.
func (t *train) rate() float64 { return float64(t.bytes) / (float64(t.last-t.first) / 1e9) }
