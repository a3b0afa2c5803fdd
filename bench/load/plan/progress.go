package plan

import (
	"context"
	"fmt"
	"time"

	"maille/bench/load/result"
)

// showProgress prints a progress line once a second.
func (r *run) showProgress(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	start, newest := time.Now(), int64(0)
	r.logf("%s", progressHeader)
	for {
		select {
		case now := <-tick.C:
			r.mu.Lock()
			all := make([]*result.Snapshot, 0, len(r.live))
			last := newest
			for _, s := range r.live {
				all = append(all, s)
				newest = max(newest, s.Unix)
			}
			r.mu.Unlock()
			if newest > last { // otherwise the agents have finished
				r.logf("%s", progressLine(now.Sub(start), all, r.nodeCores()))
			}
		case <-ctx.Done():
			return
		}
	}
}

func (r *run) nodeCores() float64 {
	if r.mesh == nil {
		return 0 // the nodes are external
	}
	r.mesh.mu.Lock()
	defer r.mesh.mu.Unlock()
	return r.mesh.cores
}

// progressHeader holds the column headings for progressLine.
const progressHeader = "  time  connected  Mbit/s   lost  latency p50, p99 (ms)  frozen     cores: clients  nodes"

// progressLine formats the latest second, summed over all agents. nodes is the number of cores that the nodes are
// using.
func progressLine(at time.Duration, all []*result.Snapshot, nodes float64) string {
	var sum result.Second
	planned, failed := 0, 0
	for _, s := range all {
		planned += s.Planned
		failed += s.Errors
		sum.People += s.People
		sum.Received += s.Received
		sum.Lost += s.Lost
		sum.Bytes += s.Bytes
		sum.Frozen += s.Frozen
		sum.Watched += s.Watched
		sum.Generator += s.Generator
		sum.Delay.Merge(&s.Delay)
	}
	lost := 100 * float64(sum.Lost) / max(float64(sum.Received+sum.Lost), 1)
	text := fmt.Sprintf("%4.0f s  %-9s %7.1f %5.2f%%  %11d %9d  %-9s %15.2f %6.2f", at.Seconds(), fmt.Sprintf("%d/%d", sum.People, planned),
		float64(sum.Bytes)*8/1e6, lost, sum.Delay.At(50).Milliseconds(), sum.Delay.At(99).Milliseconds(),
		fmt.Sprintf("%d/%d", sum.Frozen, sum.Watched), sum.Generator.Seconds(), nodes)
	if failed > 0 {
		text += fmt.Sprintf("  %d failed to join", failed)
	}
	return text
}
