package path

import (
	"math/rand/v2"
	"testing"
	"time"
)

// A link sends 500 datagrams every 200 ms over paths with random loss, a brief outage, or a traffic policer.
func TestLossTrial(t *testing.T) {
	for _, c := range []struct {
		name string
		lost func(i, sent int) float64 // fraction of datagrams lost
		// The link must be rate limited for between minLimited and maxLimited of the 300 intervals.
		minLimited, maxLimited int
	}{
		{"random", func(int, int) float64 { return .2 }, 1, 40},
		{"little", func(int, int) float64 { return .05 }, 0, 0},
		{"an outage", func(i, _ int) float64 { return map[bool]float64{true: 1}[i >= 10 && i < 12] }, 0, 0},
		{"policer", func(_, sent int) float64 { return max(0, 1-250/float64(sent)) }, 250, 300},
	} {
		t.Run(c.name, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(1, 2))
			var trial LossTrial
			now, arrived, lost, sent, limited := int64(0), uint64(0), uint64(0), 500, 0
			last := 0
			for i := range 300 {
				now += int64(probeInterval)
				share := c.lost(i, sent)
				last = 0
				for range sent {
					if rng.Float64() < share {
						lost++
					} else {
						last++
					}
				}
				arrived += uint64(last)
				limit, lift := trial.Decide(now, arrived, lost)
				switch {
				case limit:
					sent = last
				case lift:
					sent = 500
				}
				if sent < 500 {
					limited++
				}
			}
			if limited < c.minLimited || limited > c.maxLimited {
				t.Errorf("limited for %v of %v", time.Duration(limited)*probeInterval, 300*probeInterval)
			}
		})
	}
}
