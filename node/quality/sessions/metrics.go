package sessions

import "github.com/prometheus/client_golang/prometheus"

// The reasons for dropping history. They are metric label values, and must not change.
const (
	droppedSample    = "sample_unwritten"
	droppedSession   = "session_unwritten"
	droppedFile      = "file_corrupt"
	droppedFlood     = "refusal_rate"
	droppedResidency = "refusal_region"
)

// Metrics is the prometheus.Collector of the history's storage.
type Metrics struct {
	size    prometheus.Gauge
	dropped *prometheus.CounterVec
}

// NewMetrics returns metrics that are all zero.
func NewMetrics() *Metrics {
	m := &Metrics{
		size: prometheus.NewGauge(prometheus.GaugeOpts{Name: "maille_session_history_bytes", Help: "Size of the session history on disk."}),
		dropped: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "maille_session_history_dropped_total", Help: "Samples, sessions, files and refused joins that the session history dropped.",
		}, []string{"reason"}),
	}
	for _, reason := range []string{droppedSample, droppedSession, droppedFile, droppedFlood, droppedResidency} {
		m.drop(reason, 0)
	}
	return m
}

func (m *Metrics) drop(reason string, n int) { m.dropped.WithLabelValues(reason).Add(float64(n)) }

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(m, ch) }

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(ch chan<- prometheus.Metric) {
	m.size.Collect(ch)
	m.dropped.Collect(ch)
}
