package loadtest

import (
	"context"
	"time"
)

// targetMeter measures the resource usage of running servers through their metrics.
type targetMeter struct {
	targets []Target
	cpu     time.Duration // total at the last successful reading
	at      time.Time
}

// read returns the cores that all servers have used since the last successful reading, and their resident memory in
// bytes. ok is false for the first reading, without metrics, and if a server has restarted or does not answer.
func (m *targetMeter) read(ctx context.Context) (cores float64, memory int64, ok bool) {
	var cpu time.Duration
	seen := make(map[string]bool) // several regions may use one server
	for _, t := range m.targets {
		if t.Metrics == "" || seen[t.Metrics] {
			continue
		}
		seen[t.Metrics] = true
		v, err := t.read(ctx)
		if err != nil {
			return 0, 0, false
		}
		cpu, memory = cpu+v.cpu, memory+v.memory
	}
	before := *m
	m.cpu, m.at = cpu, time.Now()
	if len(seen) == 0 || before.at.IsZero() || cpu < before.cpu {
		return 0, 0, false
	}
	return (cpu - before.cpu).Seconds() / m.at.Sub(before.at).Seconds(), memory, true
}
