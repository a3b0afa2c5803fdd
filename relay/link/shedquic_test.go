package link

import (
	"slices"
	"testing"

	"maille/relay"
)

func TestQualitySteps(t *testing.T) {
	for name, c := range map[string]struct {
		wanted, shed relay.LayerSet
		rates        []float64
	}{
		"nothing":       {},
		"thumbnail":     {wanted: relay.Layer(0, 0), rates: []float64{10}},
		"simulcast":     {wanted: relay.Spatial(2), rates: []float64{10, 10, 40, 40}},
		"K-SVC":         {wanted: relay.Layer(0, 0) | relay.Spatial(1), rates: []float64{10, 10, 50}},
		"all layers":    {wanted: relay.AllLayers, rates: []float64{10, 10, 60, 100}},
		"top layer out": {wanted: relay.Spatial(2), shed: relay.Spatial(2), rates: []float64{10, 10, 40, 100}},
	} {
		o := outStream{layerRates: [relay.MaxSpatial][relay.MaxTemporal]float64{{10, 10}, {30, 30}, {50, 50}}}
		o.layers.Store(uint32(c.wanted))
		o.shedLayers.Store(uint32(c.shed))
		var rates []float64
		for _, l := range o.qualitySteps(nil) {
			rates = append(rates, l.Rate)
		}
		if !slices.Equal(rates, c.rates) {
			t.Errorf("%s: steps of %v, want %v", name, rates, c.rates)
		}
	}
}
