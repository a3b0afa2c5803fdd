package quality

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"maille/node/quality/connevent"
	"maille/node/rtc"
	sessionspb "maille/proto/sessions"
)

// Metrics is the prometheus.Collector of call quality. Queries get the region from target_info.
type Metrics struct {
	rtt                         prometheus.Histogram
	joins, seconds, poorSeconds *prometheus.CounterVec
	keyExchanges                *prometheus.CounterVec
}

// NewMetrics returns metrics that are all zero, because rate() misses the first increase of a series that was absent.
func NewMetrics() *Metrics {
	counter := func(name, help, label string, values ...string) *prometheus.CounterVec {
		c := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{label})
		for _, v := range values {
			c.WithLabelValues(v)
		}
		return c
	}
	keyExchanges := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "maille_session_key_exchanges_total",
		Help: "Sessions whose media connected to this node, after a join or a move, by DTLS version and key exchange. Only X25519MLKEM768 is post-quantum.",
	}, []string{"dtls_version", "key_exchange"})
	for _, k := range rtc.KeyExchanges() {
		keyExchanges.WithLabelValues(k.Version, k.Group)
	}
	return &Metrics{
		keyExchanges: keyExchanges,
		rtt: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "maille_client_rtt_seconds", Help: "RTT between this node and its clients on the media path, sampled every 5 s for each client.",
			Buckets: []float64{0.005, 0.01, 0.02, 0.035, 0.05, 0.075, 0.1, 0.15, 0.2, 0.3, 0.6, 1.2},
		}),
		joins: counter("maille_session_joins_total",
			"Admitted joins, by whether their media connected. A join is abandoned if the client leaves within 4 s, or before it has sent its SDP.",
			"outcome", connevent.JoinConnected, connevent.JoinFailed, connevent.JoinAbandoned),
		seconds: counter("maille_session_seconds_total", "Time that participants spent connected to this node, by call quality.",
			"quality", "good", "fair", "poor"),
		poorSeconds: counter("maille_session_poor_seconds_total", "Participant time with poor quality, by cause.",
			"cause", "uplink", "downlink", "speaker_uplink", "region_link", "node_overload", "unknown"),
	}
}

func (m *Metrics) addSample(s *sessionspb.Sample) {
	seconds := float64(s.DurationMs) / 1000
	m.seconds.WithLabelValues(strings.ToLower(s.Quality.String())).Add(seconds)
	if s.Quality == sessionspb.Quality_POOR {
		m.poorSeconds.WithLabelValues(strings.ToLower(s.Cause.String())).Add(seconds)
	}
	if s.RttMs > 0 {
		m.rtt.Observe(float64(s.RttMs) / 1000)
	}
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(m, ch) }

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(ch chan<- prometheus.Metric) {
	for _, c := range []prometheus.Collector{m.rtt, m.joins, m.seconds, m.poorSeconds, m.keyExchanges} {
		c.Collect(ch)
	}
}
