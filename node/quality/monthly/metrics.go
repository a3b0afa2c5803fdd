package monthly

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"maille/node/config"
	"maille/node/quality/connevent"
)

// Metrics is the prometheus.Collector of usage by label. It has no series while no labels are configured.
type Metrics struct{ meetings, participants, joins, seconds *prometheus.CounterVec }

// NewMetrics returns metrics that are zero for each of the configured labels.
func NewMetrics(labels []string) *Metrics {
	counter := func(name, help string, dimensions ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, dimensions)
	}
	m := &Metrics{
		meetings: counter("maille_usage_meetings_total",
			"Meetings in which a usage label took part. One node counts each, about a minute later.", "label"),
		participants: counter("maille_usage_participants_total",
			"Participants who connected, by usage label. Reconnects and moves do not count.", "label"),
		joins:   counter("maille_usage_joins_total", "Admitted joins of participants, by usage label and by whether their media connected.", "label", "outcome"),
		seconds: counter("maille_usage_seconds_total", "Participant time on this node, by usage label and call quality.", "label", "quality"),
	}
	m.declare(labels)
	return m
}

// declare creates the series of labels, because rate() misses the first increase of a series that was absent.
func (m *Metrics) declare(labels []string) {
	if len(labels) == 0 {
		return
	}
	for _, label := range append([]string{config.OtherLabel}, labels...) {
		m.meetings.WithLabelValues(label)
		m.participants.WithLabelValues(label)
		for _, outcome := range []string{connevent.JoinConnected, connevent.JoinFailed, connevent.JoinAbandoned} {
			m.joins.WithLabelValues(label, outcome)
		}
		for _, quality := range []string{"good", "fair", "poor"} {
			m.seconds.WithLabelValues(label, quality)
		}
	}
}

func (m *Metrics) observe(e connevent.Event) {
	label := e.Join.Claims.Label
	if label == "" {
		return
	}
	if e.Kind == connevent.Connected && arrives(e.Join) {
		m.participants.WithLabelValues(label).Inc()
	}
	if e.Kind == connevent.Sampled {
		m.seconds.WithLabelValues(label, strings.ToLower(e.Sample.Quality.String())).Add(float64(e.Sample.DurationMs) / 1000)
	} else if outcome := e.JoinOutcome(); outcome != "" {
		m.joins.WithLabelValues(label, outcome).Inc()
	}
}

func (m *Metrics) all() []prometheus.Collector {
	return []prometheus.Collector{m.meetings, m.participants, m.joins, m.seconds}
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, c := range m.all() {
		c.Describe(ch)
	}
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(ch chan<- prometheus.Metric) {
	for _, c := range m.all() {
		c.Collect(ch)
	}
}
