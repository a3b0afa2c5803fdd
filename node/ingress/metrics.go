package ingress

import "maille/node/telemetry/scrape"

// NewMetrics returns the Prometheus collector for Service.Stats.
func NewMetrics(stats func() map[string]int) scrape.Func {
	return func(r scrape.Emitter) {
		r.Gauges("ingress_streams", stats(), "Active ingress streams that this node receives, by protocol.", "protocol")
	}
}
