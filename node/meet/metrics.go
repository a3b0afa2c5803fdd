package meet

import "github.com/prometheus/client_golang/prometheus"

// Values of the event label.
const (
	eventCreated      = "created"
	eventAdmitted     = "admitted"
	eventUnknownLink  = "unknown_link"
	eventQueueFull    = "waiting_room_full"
	eventRateLimited  = "rate_limited"
	eventTokenRefused = "token_refused"
)

// Metrics is the Prometheus collector of a Service.
type Metrics struct{ *prometheus.CounterVec }

// NewMetrics returns a collector with all counters at zero.
func NewMetrics() *Metrics {
	m := &Metrics{prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "maille_meeting_events_total",
		Help: "Meeting service: meetings created, participants admitted, and requests turned away, by cause.",
	}, []string{"event"})}
	for _, event := range []string{eventCreated, eventAdmitted, eventUnknownLink, eventQueueFull, eventRateLimited, eventTokenRefused} {
		m.WithLabelValues(event)
	}
	return m
}

func (m *Metrics) count(event string) { m.WithLabelValues(event).Inc() }
