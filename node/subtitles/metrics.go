package subtitles

import (
	"github.com/prometheus/client_golang/prometheus"

	"maille/node/telemetry/scrape"
	transcribepb "maille/proto/transcribe"
)

// Values of the result label of an utterance.
const (
	outcomeTranscribed = "transcribed"
	outcomeLate        = "late"
	outcomeRejected    = "rejected"
	outcomeExpired     = "expired"
	outcomeQueueFull   = "queue_full"
	outcomeCrosstalk   = "crosstalk"
)

// Metrics is the Prometheus collector of a Service.
type Metrics struct {
	rooms                                     prometheus.Gauge
	utterances                                *prometheus.CounterVec
	audio, previews, failures, droppedPackets prometheus.Counter
	latency                                   prometheus.Histogram
}

// NewMetrics returns a collector with all counters at zero.
func NewMetrics() *Metrics {
	const prefix = "maille_transcribe_"
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: prefix + name, Help: help})
	}
	counters := func(name, help, label string, values ...string) *prometheus.CounterVec {
		v := prometheus.NewCounterVec(prometheus.CounterOpts{Name: prefix + name, Help: help}, []string{label})
		for _, value := range values {
			v.WithLabelValues(value)
		}
		return v
	}
	return &Metrics{
		rooms: prometheus.NewGauge(prometheus.GaugeOpts{Name: prefix + "rooms", Help: "Rooms that this node is transcribing."}),
		utterances: counters("utterances_total", "Utterances that were transcribed, transcribed too late for a subtitle, or dropped, by cause.",
			"result", outcomeTranscribed, outcomeLate, outcomeRejected, outcomeExpired, outcomeQueueFull, outcomeCrosstalk),
		audio:          counter("audio_seconds_total", "Audio that speech servers have transcribed."),
		previews:       counter("preview_seconds_total", "Audio that was also sent before its utterance had ended, for earlier subtitles."),
		failures:       counter("request_failures_total", "Failed requests to speech servers, including those that were retried."),
		droppedPackets: counter("dropped_packets_total", "Audio packets that were not transcribed because this node fell behind."),
		latency: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: prefix + "latency_seconds", Help: "Time from the end of an utterance to its text.", Buckets: []float64{0.25, 0.5, 1, 2, 5, 15, 60},
		}),
	}
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(m, out) }

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(out chan<- prometheus.Metric) {
	for _, c := range []prometheus.Collector{m.rooms, m.utterances, m.audio, m.previews, m.failures, m.droppedPackets, m.latency} {
		c.Collect(out)
	}
}

// Impaired counts the rooms of a node whose participants are told that subtitles are slow or down.
type Impaired struct{ Slow, Down int }

func (s *Service) impaired() (out Impaired) {
	for _, n := range s.allSessions() {
		switch state, _ := n.ownState(); state {
		case transcribepb.Health_SLOW:
			out.Slow++
		case transcribepb.Health_DOWN:
			out.Down++
		}
	}
	return out
}

// NewHealthMetrics returns the Prometheus collector for the impaired rooms.
func NewHealthMetrics(impaired func() Impaired) scrape.Func {
	return func(r scrape.Emitter) {
		rooms := impaired()
		r.Gauges("transcribe_impaired_rooms", map[string]int{stateSlow: rooms.Slow, stateDown: rooms.Down}, "Rooms for which this node's speech server is slow or down.", "state")
	}
}
