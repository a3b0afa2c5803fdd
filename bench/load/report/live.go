package report

import (
	"maille/bench/load/result"
	"maille/node/telemetry/scrape"
)

// Live is the state of one region's participants during a run.
type Live struct {
	latest                result.Snapshot
	received, lost, bytes int64
	frozen, watched       int // seconds
}

// Add takes the next second.
func (l *Live) Add(s *result.Snapshot) {
	l.latest = *s
	l.received, l.lost, l.bytes = l.received+s.Received, l.lost+s.Lost, l.bytes+s.Bytes
	l.frozen, l.watched = l.frozen+s.Frozen, l.watched+s.Watched
}

// Latest returns the last second.
func (l Live) Latest() *result.Snapshot { return &l.latest }

// LiveMetrics returns the Prometheus collector of a run. read returns its regions by name.
func LiveMetrics(read func() map[string]Live) scrape.Func {
	return func(r scrape.Emitter) {
		for name, l := range read() {
			s, region := &l.latest, []string{"region", name}
			count := func(name string, n int64, help string) { r.FloatCounter(name, float64(n), help, region...) }
			r.Gauge("bench_participants", float64(s.People), "Simulated participants that are connected.", region...)
			r.Gauge("bench_latency_p50_seconds", s.Delay.At(50).Seconds(), "The last second's median.", region...)
			r.Gauge("bench_latency_p99_seconds", s.Delay.At(99).Seconds(), "The last second's p99.", region...)
			r.BoolGauge("bench_tainted", len(s.Tainted) > 0, "1 if the run is unreliable so far.", region...)
			count("bench_join_failures_total", int64(s.Errors), "Failed attempts to join.")
			count("bench_received_packets_total", l.received, "Media packets that have arrived.")
			count("bench_lost_packets_total", l.lost, "Packets that were missing from the streams that arrived.")
			count("bench_received_bytes_total", l.bytes, "Media bytes that have arrived.")
			count("bench_watched_seconds_total", int64(l.watched), "Time for which videos were displayed.")
			count("bench_frozen_seconds_total", int64(l.frozen), "The part of it in which they were frozen.")
			turns := &s.Turns
			r.FloatCounter("bench_turn_start_expected_seconds_total", float64(turns.Start.Expected)/1000,
				"The first 400 ms of each speaking turn, for each listener.", region...)
			r.FloatCounter("bench_turn_start_received_seconds_total", float64(turns.Start.Received)/1000,
				"The part of it that arrived within 5 s.", region...)
			count("bench_first_words_expected_total", turns.FirstWord.Expected, "Speaking turns, for each listener.")
			count("bench_first_words_heard_total", turns.FirstWord.Received, "Those with 80% of their first 400 ms.")
			r.Gauge("bench_turn_latency_p95_seconds", turns.LatencyP95.Seconds(),
				"How late the start of a turn arrived, in the run so far.", region...)
		}
	}
}
