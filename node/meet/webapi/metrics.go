package webapi

import "github.com/prometheus/client_golang/prometheus"

// Values of the event label.
const (
	EventCreated      = "created"
	EventAdmitted     = "admitted"
	EventUnknownLink  = "unknown_link"
	EventQueueFull    = "waiting_room_full"
	EventRateLimited  = "rate_limited"
	EventTokenRefused = "token_refused"
)

// Metrics is the Prometheus collector of the service.
type Metrics struct{ *prometheus.CounterVec }

// NewMetrics returns a collector with all counters at zero.
func NewMetrics() *Metrics {
	m := &Metrics{prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "maille_meeting_events_total",
		Help: "Meeting service: meetings created, participants admitted, and requests turned away, by cause.",
	}, []string{"event"})}
	for _, event := range []string{
		EventCreated, EventAdmitted, EventUnknownLink, EventQueueFull, EventRateLimited, EventTokenRefused,
	} {
		m.WithLabelValues(event)
	}
	return m
}

// Count increments the counter of an event.
func (m *Metrics) Count(event string) { m.WithLabelValues(event).Inc() }
