package sip

import "maille/node/telemetry/scrape"

// NewMetrics returns the Prometheus collector for Service.Stats.
func NewMetrics(stats func() Stats) scrape.Func {
	return func(r scrape.Emitter) {
		calls := stats()
		r.Gauge("phone_calls", float64(calls.Calls), "Active phone calls on this node.")
		r.Counters("phone_outcomes_total", calls.Outcomes, "Phone calls and PIN entries, by outcome.", "outcome")
		for i, cause := range failureLabels {
			r.Counter("phone_failures_total", calls.Failures[i], "Calls that failed because of this node, the cluster or the trunk, by cause. Wrong PINs, busy lines, full meetings and drains do not count.", "cause", cause)
		}
		for trunk, line := range calls.Lines {
			r.BoolGauge("phone_registered", line.Registered, "1 if this node has registered the trunk's line. The sum over all nodes should be 1.", "trunk", trunk)
			r.Counter("phone_registration_failures_total", line.Failures, "Failed attempts to register the trunk's line.", "trunk", trunk)
		}
	}
}
