package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"maille/node/audit"
	"maille/node/blob"
	"maille/node/cutover"
	"maille/node/egress"
	"maille/node/egress/storage"
	"maille/node/health"
	"maille/node/https"
	"maille/node/ingress"
	"maille/node/meet/attachments"
	"maille/node/meet/webapi"
	"maille/node/quality"
	"maille/node/quality/monthly"
	"maille/node/quality/sessions"
	"maille/node/scalein"
	"maille/node/sip"
	"maille/node/steering/nearest"
	"maille/node/steering/rebalance"
	"maille/node/subtitles"
	"maille/node/transcripts"
	"maille/node/turn"
	"maille/node/webhook"
	scaleinpb "maille/proto/scalein"
)

// sample holds the values of a node's core, and those of the features that differ between tests.
type sample struct {
	Sources
	ingress  map[string]int
	phone    sip.Stats
	turn     turn.Stats
	webhooks webhook.Stats
}

// featureCollectors returns the collectors that features pass to feature.Deps.Metrics. Listing one here adds its metrics
// to docs/metrics.md, and to the checks of names, cardinality, dashboards and alerts.
func (s sample) featureCollectors() []prometheus.Collector {
	var stops []scalein.Stop
	for cause := range scaleinpb.Stop_Cause_name {
		stops = append(stops, scalein.Stop{ID: "n0", Value: &scaleinpb.Stop{Cause: scaleinpb.Stop_Cause(cause)}})
	}
	return []prometheus.Collector{
		audit.NewMetrics(func() (written, dropped uint64) { return 7, 8 }),
		blob.NewMetrics(returning(0)),
		cutover.NewMetrics(),
		egress.NewMetrics(returning(egress.Stats{})),
		health.NewMetrics(returning(health.Stats{})),
		https.NewMetrics(returning(map[string]https.Validity{"meet.example.org": {Expiry: 1 << 31, Lifetime: time.Hour}})),
		ingress.NewMetrics(returning(s.ingress)),
		webapi.NewMetrics(),
		attachments.NewMetrics(returning[int64](0)),
		monthly.NewMetrics([]string{"justice"}),
		nearest.NewMetrics(),
		quality.NewMetrics(),
		rebalance.NewMetrics(returning[uint64](2)),
		scalein.NewMetrics(returning(stops)),
		sessions.NewMetrics(),
		sip.NewMetrics(returning(s.phone)),
		storage.NewMetrics("."),
		subtitles.NewMetrics(),
		subtitles.NewHealthMetrics(returning(subtitles.Impaired{})),
		transcripts.NewMetrics(),
		turn.NewMetrics(returning(s.turn)),
		webhook.NewMetrics(returning(s.webhooks)),
	}
}
