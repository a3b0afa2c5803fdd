package attachments

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"maille/node/meet/webapi"
)

// Values of the event label, besides refusalEvents.
const (
	eventCreated   = "created"
	eventRepaired  = "repaired"
	eventDiskError = "disk_error"
)

var refusalEvents = map[*webapi.Failure]string{
	errTooLarge: "too_large", errFull: "full", errGone: "gone", webapi.ErrUnavailable: "unavailable",
}

// Values of the transfer label.
const (
	transferUpload       = "upload"
	transferDownload     = "download"
	transferBetweenNodes = "between_nodes"
)

// Metrics is the Prometheus collector of a Service.
type Metrics struct {
	events, bytes *prometheus.CounterVec
	stored        prometheus.GaugeFunc
}

// NewMetrics returns a collector with all counters at zero. stored returns the bytes on this node's disk.
func NewMetrics(stored func() int64) *Metrics {
	const prefix = "maille_meeting_attachment_"
	m := &Metrics{
		events: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: prefix + "events_total",
			Help: "Chat files: uploads started, lost copies replaced, disk errors, and refused requests, by cause.",
		}, []string{"event"}),
		bytes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: prefix + "bytes_total",
			Help: "Bytes of the chat's files that participants, or this node's calls to other nodes, have transferred.",
		}, []string{"transfer"}),
		stored: prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: prefix + "stored_bytes", Help: "Bytes of the chat's files on this node's disk.",
		}, func() float64 { return float64(stored()) }),
	}
	for _, event := range []string{eventCreated, eventRepaired, eventDiskError} {
		m.events.WithLabelValues(event)
	}
	for _, event := range refusalEvents {
		m.events.WithLabelValues(event)
	}
	for _, transfer := range []string{transferUpload, transferDownload, transferBetweenNodes} {
		m.bytes.WithLabelValues(transfer)
	}
	return m
}

func (m *Metrics) count(event string) { m.events.WithLabelValues(event).Inc() }

func (m *Metrics) countRefusal(err error) {
	if f, ok := errors.AsType[*webapi.Failure](err); ok && refusalEvents[f] != "" {
		m.count(refusalEvents[f])
	}
}

func (m *Metrics) addBytes(transfer string, n int) { m.bytes.WithLabelValues(transfer).Add(float64(n)) }

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(m, out) }

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(out chan<- prometheus.Metric) {
	m.events.Collect(out)
	m.bytes.Collect(out)
	m.stored.Collect(out)
}
