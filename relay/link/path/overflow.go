package path

import (
	"slices"
	"time"

	"maille/relay/bwe"
)

// overflowDetector tells the loss of an overflowing buffer from random loss, however shallow the buffer is. A buffer
// drops a datagram when it is full, so the datagram before it was among the slowest of its time. Random loss is
// independent of delay: the rank of that datagram is uniformly distributed, whatever the jitter. The detector
// accumulates the ranks (CUSUM; Page, 1954), and so needs neither a delay threshold nor a reduction of the rate to find
// out.
type overflowDetector struct {
	previous sentDatagram
	evidence float64

	// The fields below describe the current interval. Times are send times.
	start, lastLoss int64
	sent, lost      int
	delays          []int64 // of the datagrams that arrived and were closely followed by another
	beforeLoss      []int64 // of those among them whose successor was lost
}

const (
	// Delays are ranked within rankInterval, so that a slow change of the delay has no effect.
	rankInterval = int64(100 * time.Millisecond)
	// A datagram says something about the queue that the next one found only if they are at most neighborGap apart.
	// Losses that are closer than that count once.
	neighborGap = int64(5 * time.Millisecond)
	// Ranks are between 0 and 1. Each loss adds its rank minus neutralRank to the evidence. Random loss reaches
	// overflowEvidence about once in three million losses.
	neutralRank      = 0.68
	overflowEvidence = 3
	// maxEvidence limits how long the evidence outlasts the overflow: about ten random losses.
	maxEvidence = 5
)

// note takes each datagram in the order of sending, once its fate is known. It reports each interval that had loss.
func (o *overflowDetector) note(d *sentDatagram) (loss bwe.Loss, ok bool) {
	if d.at-o.start >= rankInterval {
		loss, ok = o.decide()
		o.start, o.sent, o.lost, o.delays, o.beforeLoss = d.at, 0, 0, o.delays[:0], o.beforeLoss[:0]
	}
	previous := o.previous
	o.previous = *d
	if d.state == settled || d.windowed {
		return loss, ok
	}
	o.sent++
	if d.state == lost {
		o.lost++
	}
	if previous.state == arrived && d.at-previous.at <= neighborGap {
		o.delays = append(o.delays, previous.delay)
		if d.state == lost && d.at-o.lastLoss >= neighborGap {
			o.lastLoss, o.beforeLoss = d.at, append(o.beforeLoss, previous.delay)
		}
	}
	return loss, ok
}

func (o *overflowDetector) decide() (bwe.Loss, bool) {
	sum := 0.0
	for _, delay := range o.beforeLoss {
		sum += rank(delay, o.delays) - neutralRank
	}
	o.evidence = min(max(o.evidence+sum, 0), maxEvidence)
	if len(o.beforeLoss) == 0 {
		return bwe.Loss{}, false
	}
	return bwe.Loss{
		Since: o.start, Fraction: float64(o.lost) / float64(o.sent), Overflow: sum > 0 &&
			o.evidence >= overflowEvidence,
		BeforeLoss: median(o.beforeLoss), Typical: median(o.delays),
	}, true
}

func median(values []int64) int64 {
	slices.Sort(values)
	return values[len(values)/2]
}

// rank returns the fraction of all values that are below v. Equal values count half.
func rank(v int64, all []int64) float64 {
	halves := 0
	for _, other := range all {
		if other < v {
			halves += 2
		} else if other == v {
			halves++
		}
	}
	return float64(halves) / float64(2*len(all))
}
