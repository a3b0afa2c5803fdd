package audit

import "maille/node/telemetry/scrape"

// NewMetrics returns the Prometheus collector for Log.Stats.
func NewMetrics(stats func() (written, dropped uint64)) scrape.Func {
	return func(r scrape.Emitter) {
		written, dropped := stats()
		r.Counter("audit_written_total", written, "Lines written to the audit log.")
		r.Counter("audit_dropped_total", dropped,
			"Audit log lines dropped because the disk is full, failing or too slow, or that could not be forwarded.")
	}
}
