package rebalance

import "maille/node/telemetry/scrape"

// NewMetrics returns the Prometheus collector for the number of moved rooms.
func NewMetrics(moved func() uint64) scrape.Func {
	return func(r scrape.Emitter) {
		r.Counter("overload_moved_rooms_total", moved(), "Meetings that this node moved to another node because it kept shedding video.")
	}
}
