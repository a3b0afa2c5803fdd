package webhook

import "maille/node/telemetry/scrape"

// NewMetrics returns the Prometheus collector for Service.Stats.
func NewMetrics(stats func() Stats) scrape.Func {
	return func(r scrape.Emitter) {
		hooks := stats()
		r.Gauge("webhooks_waiting", float64(hooks.Waiting), "Webhook events queued for delivery on this node.")
		r.Gauge("webhooks_oldest_waiting_seconds", hooks.Oldest.Seconds(), "Age of the oldest webhook event that this node has yet to deliver, or 0.")
		r.Counter("webhooks_delivered_total", hooks.Delivered, "Webhook events accepted by backends.")
		r.Counter("webhooks_retried_total", hooks.Retried, "Failed webhook delivery attempts that are retried.")
		r.Counters("webhooks_dropped_total", hooks.Dropped, "Webhook events dropped without being delivered, by reason.", "reason")
	}
}
