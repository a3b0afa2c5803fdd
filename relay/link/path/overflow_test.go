package path

import (
	"math/rand/v2"
	"testing"
	"time"

	"maille/bench/fasttest"
)

// overflows sends bursts of 20 datagrams, each of which waits longer than the one before, and counts the verdicts.
func overflows(d time.Duration, isLost func(rng *rand.Rand, position int) bool) (n int) {
	rng := rand.New(rand.NewPCG(1, 1))
	var o overflowDetector
	for at := int64(0); at < int64(d); at += int64(20 * ms) {
		for i := range 20 {
			sent := sentDatagram{at: at, delay: int64(i)*int64(ms)/2 + rng.Int64N(int64(ms)), state: arrived}
			if isLost(rng, i) {
				sent.state = lost
			}
			if loss, _ := o.note(&sent); loss.Overflow {
				n++
			}
		}
	}
	return n
}

func TestOverflowIsToldFromRandomLoss(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	for _, loss := range []float64{.001, .01, .05, .2} {
		if n := overflows(time.Hour, func(rng *rand.Rand, _ int) bool { return rng.Float64() < loss }); n > 0 {
			t.Errorf("%d overflows in an hour of %v random loss", n, loss)
		}
	}
	if overflows(500*ms, func(_ *rand.Rand, position int) bool { return position == 19 }) == 0 {
		t.Error("the loss of the end of each burst is not an overflow")
	}
}
