// Package metrics provides a node's metrics in the Prometheus text format. The packet path keeps
// its own counters, which are read on every scrape. Labels identify regions, nodes, media kinds, directions and
// reasons, but never a participant, track, room or address. The number of series therefore depends on the number of
// nodes, not on the number of meetings.
package metrics

import (
	"cmp"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"maille/node/telemetry/scrape"
)

// namespace is the prefix of all metrics except the Go runtime and process metrics.
const namespace = scrape.Namespace

// Config configures a node's metrics.
type Config struct {
	Node, Region, Version string
	Sources               Sources
}

// Metrics is one node's metrics registry. It is safe for concurrent use.
type Metrics struct {
	registry *prometheus.Registry
	exported prometheus.Gatherer
	joins    *prometheus.CounterVec
	joinTime prometheus.Histogram
}

// New returns metrics with their own registry, so that two nodes in one process do not share
// counters.
func New(cfg Config) *Metrics {
	m := &Metrics{
		registry: cmp.Or(cfg.Sources.Features, prometheus.NewRegistry()),
		joins: prometheus.NewCounterVec(prometheus.CounterOpts{
			Namespace: namespace, Name: "signal_joins_total", Help: "Join requests over signalling, WHIP and WHEP, by outcome.",
		}, []string{"outcome"}),
		joinTime: prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: namespace, Name: "signal_join_duration_seconds",
			Help:    "Time from a client's join request to the response that lets it connect its media.",
			Buckets: []float64{0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10},
		}),
	}
	targetInfo := prometheus.NewGauge(prometheus.GaugeOpts{Name: "target_info", Help: "Always 1; the labels identify this node and its release.", ConstLabels: prometheus.Labels{
		"service_name": namespace, "service_version": cfg.Version, "node": cfg.Node, "region": cfg.Region,
	}})
	targetInfo.Set(1)
	m.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		m.joins, m.joinTime, targetInfo, scrape.Func(cfg.Sources.collect))
	m.exported = m.registry
	if cfg.Sources.Members != nil {
		m.exported = &peerGroups{source: m.registry, members: cfg.Sources.Members}
	}
	for _, o := range outcomes {
		m.joins.WithLabelValues(string(o)) // Prometheus's rate() needs an initial sample of 0
	}
	return m
}

// Outcome is the result of a join request.
type Outcome string

// Values of Outcome.
const (
	Joined      Outcome = "joined"      // the client joined
	Resumed     Outcome = "resumed"     // the client resumed its session
	Refused     Outcome = "refused"     // client error: bad token, wrong region, unknown path
	Unavailable Outcome = "unavailable" // no node, no quorum or a full room; the client retries
	Failed      Outcome = "failed"      // internal error on this node
	Left        Outcome = "left"        // the client disconnected before the response
)

var outcomes = []Outcome{Joined, Resumed, Refused, Unavailable, Failed, Left}

// Join counts a join request. Only successful joins are recorded in the duration histogram.
func (m *Metrics) Join(o Outcome, took time.Duration) {
	m.joins.WithLabelValues(string(o)).Inc()
	if o == Joined || o == Resumed {
		m.joinTime.Observe(took.Seconds())
	}
}

// RefusedWith returns the outcome that corresponds to the HTTP status of an error response.
func RefusedWith(status int) Outcome {
	switch {
	case status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests:
		return Unavailable
	case status >= http.StatusInternalServerError:
		return Failed
	}
	return Refused
}

func (m *Metrics) Handler() http.Handler {
	return promhttp.HandlerFor(m.exported, promhttp.HandlerOpts{EnableOpenMetrics: true})
}
