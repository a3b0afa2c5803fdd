package layer

import (
	"fmt"
	"testing"
)

// slowSources runs a test for screen shares with two and three layers. The test calls slowDown to make the screen still.
// Each layer of a frame then arrives some time after the one below it.
func slowSources(t *testing.T, test func(t *testing.T, sim *simulation, highest int, slowDown func())) {
	for _, mode := range []string{"simulcast", "SVC", "K-SVC"} {
		for _, layers := range [][]int{{0, 1}, {0, 1, 2}} {
			for _, period := range []int64{400, 1000, 2000, 5000} {
				for _, spacing := range []int64{0, 30, 150} {
					t.Run(fmt.Sprintf("%s/%d layers/every %d ms/%d ms apart", mode, len(layers), period, spacing), func(t *testing.T) {
						sim := newSimulation(mode != "simulcast", top, layers...)
						sim.keyOnly, sim.announces = mode == "K-SVC", sim.svc
						sim.run(4000)
						test(t, sim, len(layers)-1, func() { sim.period, sim.spacing = period, spacing })
					})
				}
			}
		}
	}
}

func TestStillScreenKeepsItsLayer(t *testing.T) {
	slowSources(t, func(t *testing.T, sim *simulation, highest int, slowDown func()) {
		shows, asks := sim.shows, sim.asks
		slowDown()
		sim.run(40_000)
		sim.showing(t, highest)
		equal(t, "layers shown", sim.shows, shows)
		equal(t, "keyframe requests", sim.asks, asks)
	})
}

func TestStillScreenReturnsToResumedLayer(t *testing.T) {
	slowSources(t, func(t *testing.T, sim *simulation, highest int, slowDown func()) {
		sim.live[highest] = false
		sim.run(6000)
		sim.showing(t, highest-1)
		slowDown()
		sim.live[highest] = true
		sim.run(sim.now + probation/ms + 4*sim.period)
		sim.showing(t, highest)
	})
}

func TestStillScreenLeavesStoppedLayer(t *testing.T) {
	slowSources(t, func(t *testing.T, sim *simulation, highest int, slowDown func()) {
		slowDown()
		sim.run(20_000)
		sim.live[highest] = false
		sim.run(sim.now + 6*sim.period)
		sim.showing(t, highest-1)
	})
}
