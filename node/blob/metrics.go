package blob

import "github.com/prometheus/client_golang/prometheus"

// Metrics is the Prometheus collector of a Service.
type Metrics struct {
	sent     prometheus.Counter
	uncopied prometheus.GaugeFunc
}

// NewMetrics takes a function that returns the Total of the Backlog.
func NewMetrics(uncopied func() int) *Metrics {
	return &Metrics{
		sent: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "maille_copies_sent_bytes_total",
			Help: "Bytes of recordings, transcripts and chat that this node has sent to other nodes to keep or to assemble.",
		}),
		uncopied: prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "maille_copies_missing",
			Help: "Files, running recordings, transcripts and chats that are only on this node's disk. Always 0 on a single server.",
		}, func() float64 { return float64(uncopied()) }),
	}
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(out chan<- *prometheus.Desc) {
	m.sent.Describe(out)
	m.uncopied.Describe(out)
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(out chan<- prometheus.Metric) {
	m.sent.Collect(out)
	m.uncopied.Collect(out)
}
