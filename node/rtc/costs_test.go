package rtc

import (
	"math"
	"testing"

	"maille/relay"
	"maille/relay/allocate"
	"maille/relay/track"
)

const full = relay.MaxTemporal - 1

// If only the lowest temporal layers were received, the estimate for the full frame rate is extrapolated from them.
func TestCostOfOmittedTemporalLayers(t *testing.T) {
	seen := track.Rates{{16_000}, {18_000}}
	for _, c := range []struct {
		what  string
		known relay.LayerSet // measured temporal layers of the second spatial layer
		full  float64        // its expected cost at the full frame rate
	}{
		{"all frames received", relay.Spatial(1), 18_000},
		{"half the frames omitted", relay.UpTo(1, 0), 36_000},
		{"some frames omitted", relay.UpTo(1, 1), 24_000},
	} {
		got := (&layerCosts{rates: seen, known: c.known | relay.Spatial(0)}).estimate()
		if got[1][0] != 18_000 || got[1][full] != c.full || got[2][full] != layerStep*c.full {
			t.Errorf("%s: %v", c.what, got)
		}
	}
}

// Layers that have not been measured are estimated from the publisher's declared bitrates, within limits.
func TestCostAsDeclared(t *testing.T) {
	seen := track.Rates{{10_000, 0, 10_000}}
	declared := []float64{20_000, 60_000, 150_000}
	for _, c := range []struct {
		what string
		layerCosts
		want [relay.MaxSpatial]float64
	}{
		{"nothing was seen", layerCosts{declared: declared}, [3]float64{22_000, 66_000, 165_000}},
		{"the lowest was seen", layerCosts{rates: seen, known: relay.Spatial(0), declared: declared}, [3]float64{20_000, 60_000, 165_000}},
		{"the lowest was partly seen", layerCosts{rates: track.Rates{{5_000}}, known: relay.UpTo(0, 0), declared: declared}, [3]float64{22_000, 66_000, 165_000}},
		{"static scene", layerCosts{rates: track.Rates{{2_000}}, known: relay.Spatial(0), declared: declared}, [3]float64{2_000, 33_000, 165_000}},
		{"no such layer", layerCosts{declared: declared[:2]}, [3]float64{22_000, 66_000, 66_000}},
		{"declared far too low", layerCosts{rates: seen, known: relay.Spatial(0), declared: []float64{1, 1, 1}}, [3]float64{20_000, 20_000, 20_000}},
		{"declared far too high", layerCosts{declared: []float64{1e12, 1e12, 1e12}}, [3]float64{80_000, 260_000, 880_000}},
		{"uncongested link", layerCosts{declared: []float64{1e12, 60_000, 1e12}, uncongested: true}, [3]float64{20_000, 65_000, 220_000}},
		{"SVC", layerCosts{rates: track.Rates{{20_000}, {10_000}}, known: relay.Spatial(0) | relay.UpTo(1, 0), declared: declared, svc: true}, [3]float64{20_000, 66_000, 165_000}},
		{"some layers undeclared", layerCosts{declared: []float64{0, 60_000, 0}}, [3]float64{20_000, 66_000, 220_000}},
	} {
		got := c.estimate()
		for s, want := range c.want {
			if math.Abs(got[s][full]-want) > 1 {
				t.Errorf("%s: layer %d costs %.0f, want %.0f", c.what, s, got[s][full], want)
			}
		}
	}
}

func TestUndeclaredLayerMayCostHalfOfTheOneAbove(t *testing.T) {
	for above, want := range map[float64]float64{100_000: 50_000, 300_000: defaultCost[1]} {
		costs := layerCosts{rates: track.Rates{2: {above}}, known: relay.Spatial(2)}
		if got := costs.estimate()[1][full]; got != want {
			t.Errorf("below a layer of %.0f: %.0f, want %.0f", above, got, want)
		}
	}
}

// A layer is absent only if it is requested and does not arrive. Layers below the current one are not requested, so
// they do not count as absent.
func TestFindAbsent(t *testing.T) {
	var h allocation
	for now := int64(1e9); now < 20e9; now += 1e9 {
		h.findAbsent(relay.Spatial(1), relay.Spatial(1)|relay.Spatial(2), now)
	}
	if h.absent != [relay.MaxSpatial]bool{false, false, true} {
		t.Errorf("absent %v", h.absent)
	}
	h.findAbsent(relay.Spatial(2), relay.Spatial(2), 20e9)
	if h.absent[2] {
		t.Error("layer is marked absent although it arrives")
	}
}

// An upgrade that is soon reverted counts as a failure. An upgrade that lasts resets the count.
func TestFailedUpgradesAreCounted(t *testing.T) {
	var h allocation
	small, large := allocate.Choice{On: true}, allocate.Choice{On: true, Spatial: 1}
	now := int64(1e9)
	h.changed(allLayers, small, true, now)
	for i := range 3 {
		if h.failures != i {
			t.Fatalf("%d tries after %d", h.failures, i)
		}
		h.changed(small, large, false, now)
		now += stableDuration / 2
		h.changed(large, small, true, now)
		h.changed(small, allocate.Choice{}, true, now) // a further downgrade is not another failure
	}
	h.changed(small, large, false, now)
	now += 2 * stableDuration
	if h.changed(large, small, true, now); h.failures != 0 || h.lowered != now {
		t.Errorf("%d tries after one that lasted, lowered at %d", h.failures, h.lowered)
	}
}
