package turn

import "maille/node/telemetry/scrape"

// NewMetrics returns the Prometheus collector for Server.Stats.
func NewMetrics(stats func() Stats) scrape.Func {
	return func(r scrape.Emitter) {
		st := stats()
		r.Gauges("turn_allocations", st.Allocations, "Active allocations on this node's TURN server, by transport.", "transport")
		r.Counters("turn_bytes_total", map[string]uint64{"in": st.In, "out": st.Out}, "Bytes relayed by the TURN server from clients (in) and to clients (out).", "direction")
		r.Counters("turn_refused_total", st.Refused, "Requests and datagrams rejected by the TURN server, by reason.", "reason")
	}
}
