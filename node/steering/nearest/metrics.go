package nearest

import "github.com/prometheus/client_golang/prometheus"

// Values of the event label.
const (
	sampled         = "sampled"
	explored        = "explored"
	moved           = "moved"
	droppedQueue    = "dropped_queue"
	droppedRate     = "dropped_rate"
	droppedFull     = "dropped_full"
	droppedNoQuorum = "dropped_no_quorum"
)

// Metrics is the Prometheus collector of a Service.
type Metrics struct{ *prometheus.CounterVec }

// NewMetrics returns a collector with all counters at zero.
func NewMetrics() *Metrics {
	m := &Metrics{prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "maille_placement_learning_events_total",
		Help: "Region learning: samples stored, joins sent to explore a region, participants moved to a nearer one, and updates dropped, by cause.",
	}, []string{"event"})}
	for _, event := range []string{sampled, explored, moved, droppedQueue, droppedRate, droppedFull, droppedNoQuorum} {
		m.WithLabelValues(event)
	}
	return m
}

func (m *Metrics) count(event string) { m.WithLabelValues(event).Inc() }
