package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"maille/node/meet"
	"maille/node/nearest"
	"maille/node/quality"
	"maille/node/sessions"
	"maille/node/transcribe"
)

// featureCollectors returns the collectors that features pass to feature.Deps.Metrics. Listing one here adds its metrics
// to docs/metrics.md, and to the checks of names, cardinality, dashboards and alerts.
func featureCollectors() []prometheus.Collector {
	return []prometheus.Collector{
		meet.NewMetrics(),
		nearest.NewMetrics(),
		quality.NewMetrics(),
		sessions.NewMetrics(),
		transcribe.NewMetrics(),
	}
}
