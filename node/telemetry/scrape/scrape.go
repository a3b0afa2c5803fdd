// Package scrape exports values that a component already keeps as Prometheus metrics, by reading them on every scrape.
package scrape

import "github.com/prometheus/client_golang/prometheus"

// Namespace is the prefix of a node's own metrics.
const Namespace = "maille"

// Func is a prometheus.Collector. It must not block on the network, a disk or a room.
type Func func(Emitter)

// Describe declares no metrics in advance, because many depend on the node's peers, trunks or certificates.
func (Func) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (f Func) Collect(out chan<- prometheus.Metric) { f(out) }

// Emitter emits the metrics of one scrape. Its methods take a name without Namespace, and labels as alternating names
// and values.
type Emitter chan<- prometheus.Metric

func (r Emitter) emit(kind prometheus.ValueType, name string, v float64, help string, labels []string) {
	var names, values []string
	for i := 0; i+1 < len(labels); i += 2 {
		names, values = append(names, labels[i]), append(values, labels[i+1])
	}
	m, err := prometheus.NewConstMetric(prometheus.NewDesc(Namespace+"_"+name, help, names, nil), kind, v, values...)
	if err == nil { // fails only if a label value is not valid UTF-8
		r <- m
	}
}

// Counter emits one series of a counter.
func (r Emitter) Counter(name string, n uint64, help string, labels ...string) {
	r.FloatCounter(name, float64(n), help, labels...)
}

// FloatCounter is like Counter, for an amount such as seconds.
func (r Emitter) FloatCounter(name string, v float64, help string, labels ...string) {
	r.emit(prometheus.CounterValue, name, v, help, labels)
}

// Counters emits a series for each value of a label.
func (r Emitter) Counters(name string, by map[string]uint64, help, label string) {
	for value, n := range by {
		r.Counter(name, n, help, label, value)
	}
}

// Gauge emits one series of a gauge.
func (r Emitter) Gauge(name string, v float64, help string, labels ...string) {
	r.emit(prometheus.GaugeValue, name, v, help, labels)
}

// Gauges emits a series for each value of a label.
func (r Emitter) Gauges(name string, by map[string]int, help, label string) {
	for value, n := range by {
		r.Gauge(name, float64(n), help, label, value)
	}
}

// BoolGauge emits 1 or 0.
func (r Emitter) BoolGauge(name string, v bool, help string, labels ...string) {
	n := 0.0
	if v {
		n = 1
	}
	r.Gauge(name, n, help, labels...)
}
