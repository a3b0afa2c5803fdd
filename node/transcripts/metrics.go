package transcripts

import "github.com/prometheus/client_golang/prometheus"

// Metrics is the Prometheus collector of a Service.
type Metrics struct{ events *prometheus.CounterVec }

// NewMetrics returns a collector with all counters at zero.
func NewMetrics() *Metrics {
	events := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "maille_transcribe_events_total", Help: "Transcripts and minutes written, and minutes that failed.",
	}, []string{"event"})
	for _, event := range []string{transcriptReady, MinutesReady, MinutesFailed} {
		events.WithLabelValues(event)
	}
	return &Metrics{events}
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(out chan<- *prometheus.Desc) { m.events.Describe(out) }

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(out chan<- prometheus.Metric) { m.events.Collect(out) }
