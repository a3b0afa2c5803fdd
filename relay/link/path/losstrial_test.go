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

// thinLinkTrials returns the times at which a link with one camera starts a trial. It sends 34 datagrams every 200 ms.
func thinLinkTrials(d time.Duration, isLost func() bool) (starts []time.Duration) {
	var trial LossTrial
	var arrived, lost uint64
	for now := probeInterval; now < d; now += probeInterval {
		for range 34 {
			if isLost() {
				lost++
			} else {
				arrived++
			}
		}
		if limit, _ := trial.Decide(int64(now), arrived, lost); limit {
			starts = append(starts, now)
		}
	}
	return starts
}

// A cluster of random loss ends by itself, so a trial would credit the limit with that and keep it.
func TestRandomBurstsOnAThinLinkStartNoTrial(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	inBurst := false
	starts := thinLinkTrials(3*time.Hour, func() bool { // 5% loss, in bursts of 2 on average
		if inBurst {
			inBurst = rng.Float64() < .5
		} else {
			inBurst = rng.Float64() < .5*.05/.95
		}
		return inBurst
	})
	if len(starts) > 0 {
		t.Errorf("%d trials in 3 hours, the first after %v", len(starts), starts[0])
	}
}

func TestSustainedLossOnAThinLinkStartsATrial(t *testing.T) {
	for oneIn, within := range map[int]time.Duration{2: 1200 * ms, 3: 1200 * ms, 5: 2500 * ms} {
		n := 0
		starts := thinLinkTrials(time.Minute, func() bool { n++; return n%oneIn == 0 })
		if len(starts) == 0 || starts[0] > within {
			t.Errorf("with one datagram in %d lost, trials start at %v, want one within %v", oneIn, starts, within)
		}
	}
}
