package turn

import "maille/node/telemetry/scrape"

// NewMetrics returns the Prometheus collector for Server.Stats.
func NewMetrics(stats func() Stats) scrape.Func {
	return func(r scrape.Emitter) {
		st := stats()
		r.Gauges("turn_allocations", st.Allocations, "Active allocations on this node's TURN server, by transport.", "transport")
		r.Counters("turn_bytes_total", map[string]uint64{"in": st.In, "out": st.Out}, "Bytes relayed by the TURN server from clients (in) and to clients (out).", "direction")
		r.Gauge("turn_allocations_limit", float64(st.Limit), "Allocations at which the TURN server refuses further ones.")
		r.Counter("turn_failures_total", st.Failures, "Allocations and relay paths that the TURN server refused because this node is at a limit or could not open a socket. A participant's own quota does not count.")
		if !st.CertificateExpiry.IsZero() {
			r.Gauge("turn_certificate_expiry_timestamp_seconds", float64(st.CertificateExpiry.Unix()), "Unix time at which the certificate in turn.cert expires; absent without that setting.")
		}
		r.Counters("turn_refused_total", st.Refused, "Requests and datagrams rejected by the TURN server, by reason.", "reason")
	}
}
