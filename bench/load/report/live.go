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
		}
	}
}
