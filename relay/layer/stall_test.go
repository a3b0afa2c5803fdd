package layer

import (
	"math"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/relay"
)

// In ms. They mirror stallTimeout and liveTimeout in package track.
const stalledAfter, reportedFor = 150, 1000

// reportingSimulation adds the stall reports of the publisher's node to a simulation, and measures the freezes.
type reportingSimulation struct {
	*simulation
	lastFrame     [relay.MaxSpatial]int64  // when each layer's last frame was sent, in ms
	reports       map[int64]relay.LayerSet // the running layers, by the arrival time of the report
	lastShown     int64                    // when the last packet was forwarded, in ms
	longestFreeze int64
}

func (sim *reportingSimulation) runFor(duration int64) {
	for range duration {
		if sim.now%sim.period == 0 {
			sim.detectStall()
		}
		if running, arrived := sim.reports[sim.now]; arrived {
			sim.s.Stalled(running, sim.now*ms)
		}
		if sim.now*ms >= sim.s.Deadline() {
			sim.s.Tick(sim.now * ms)
		}
		before := sim.forwarded
		sim.run(sim.now + 1)
		if sim.forwarded > before {
			sim.longestFreeze, sim.lastShown = max(sim.longestFreeze, sim.now-sim.lastShown), sim.now
		}
	}
}

func (sim *reportingSimulation) detectStall() {
	previous, running, stalled := sim.lastFrame[0], relay.LayerSet(0), false
	for spatial, last := range sim.lastFrame {
		switch {
		case sim.now-last > reportedFor:
		case previous-last > stalledAfter:
			stalled = true
		default:
			running |= relay.Spatial(uint8(spatial))
		}
		if sim.live[spatial] {
			sim.lastFrame[spatial] = sim.now
		}
	}
	if stalled {
		sim.reports[sim.now+sim.path] = running
	}
}

// pauseSource sends no frame in any layer, like a still screen.
func (sim *reportingSimulation) pauseSource(duration int64) {
	period := sim.period
	sim.period = math.MaxInt64
	sim.runFor(duration)
	sim.period = period
}

// Pauses of the whole source cause no switch, and the freeze after a suspension has a limit that they do not extend.
func TestSuspensionAfterPausesOfTheSource(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sim := &reportingSimulation{simulation: newSimulation(false, top, 0, 1, 2), reports: map[int64]relay.LayerSet{}}
		sim.period, sim.path = rapid.Int64Range(33, 200).Draw(t, "period"), rapid.Int64Range(1, 100).Draw(t, "path")
		sim.runFor(5000)
		switches := sim.switches
		for range rapid.IntRange(0, 4).Draw(t, "pauses") {
			sim.pauseSource(rapid.Int64Range(100, 800).Draw(t, "pause"))
			sim.runFor(rapid.Int64Range(sim.period+sim.path, 1000).Draw(t, "motion"))
		}
		if sim.switches != switches {
			t.Fatalf("a pause of the source caused a switch: %v", sim.shows)
		}

		sim.live[1], sim.live[2], sim.longestFreeze = rapid.Bool().Draw(t, "the middle layer continues"), false, 0
		sim.runFor(3000)
		report := (stalledAfter/sim.period + 2) * sim.period
		keyframe := 2*sim.path + sim.period
		limit := max(inactiveTimeout/ms, report+encodingLag/ms) + keyframe
		if freeze := max(sim.longestFreeze, sim.now-sim.lastShown); freeze > limit {
			t.Fatalf("froze for %d ms, limit %d (shown %v, asked %v)", freeze, limit, sim.shows, sim.asks)
		}
	})
}
