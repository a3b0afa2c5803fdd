package cutover

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	cutoverpb "maille/proto/cutover"
)

// sideNames and results are label values, and must not change.
var (
	sideNames = map[side]string{mailleSide: "maille", livekitSide: "livekit"}
	results   = map[bool]string{true: "ok", false: "failed"}
)

// Metrics compares the two sides on the requests that pass through a node.
type Metrics struct {
	joins, reconnections, calls *prometheus.CounterVec
	answers                     *prometheus.HistogramVec
	refused                     prometheus.Counter
}

// NewMetrics returns metrics in which every series exists.
func NewMetrics() *Metrics {
	counter := func(name, help string) *prometheus.CounterVec {
		c := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{"side", "result"})
		for _, s := range sideNames {
			for _, r := range results {
				c.WithLabelValues(s, r)
			}
		}
		return c
	}
	m := &Metrics{
		joins:         counter("maille_cutover_joins_total", "Joins with a valid token during a cutover, by the side of their room."),
		reconnections: counter("maille_cutover_reconnections_total", "Resumed signalling connections during a cutover, by the side of their room."),
		calls: counter("maille_cutover_api_calls_total",
			"Server API calls during a cutover, by the side that executed them. A call has failed if it timed out or had a 5xx status."),
		answers: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "maille_cutover_answer_seconds", Help: "Time that a side took to answer a successful join, once the side was chosen.",
			Buckets: []float64{0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10},
		}, []string{"side"}),
		refused: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "maille_cutover_refusals_total", Help: "Requests that were refused because the side of their room could not be decided.",
		}),
	}
	for _, s := range sideNames {
		m.answers.WithLabelValues(s)
	}
	return m
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(m, ch) }

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(ch chan<- prometheus.Metric) {
	for _, c := range []prometheus.Collector{m.joins, m.reconnections, m.calls, m.answers, m.refused} {
		c.Collect(ch)
	}
}

func (m *Metrics) countJoin(on side, resumes, admitted bool, took time.Duration) {
	if resumes {
		m.reconnections.WithLabelValues(sideNames[on], results[admitted]).Inc()
		return
	}
	m.joins.WithLabelValues(sideNames[on], results[admitted]).Inc()
	if admitted {
		m.answers.WithLabelValues(sideNames[on]).Observe(took.Seconds())
	}
}

func (m *Metrics) countCall(on side, failed bool) {
	m.calls.WithLabelValues(sideNames[on], results[!failed]).Inc()
}

func (m *Metrics) traffic(on side) *cutoverpb.Traffic {
	counts := func(c *prometheus.CounterVec) (all, failed uint64) {
		failed = total(c.WithLabelValues(sideNames[on], results[false]))
		return failed + total(c.WithLabelValues(sideNames[on], results[true])), failed
	}
	t := &cutoverpb.Traffic{AnswerSeconds: read(m.answers.WithLabelValues(sideNames[on]).(prometheus.Metric)).GetHistogram().GetSampleSum()}
	t.Joins, t.FailedJoins = counts(m.joins)
	t.Reconnections, t.FailedReconnections = counts(m.reconnections)
	t.ApiCalls, t.ApiErrors = counts(m.calls)
	return t
}

func total(c prometheus.Counter) uint64 { return uint64(read(c).GetCounter().GetValue()) }

func read(m prometheus.Metric) *dto.Metric {
	out := new(dto.Metric)
	_ = m.Write(out) // counters and histograms cannot fail
	return out
}
