package loadtest

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"maille/bench/load/result"
)

// showProgress prints a progress line once a second.
func (r *run) showProgress(ctx context.Context) {
	var nodes atomic.Value // string
	nodes.Store(unknownCores)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	watcher.Go(func() { r.watchNodes(ctx, &nodes) })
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
			for _, live := range r.live {
				s := live.Latest()
				all = append(all, s)
				newest = max(newest, s.Unix)
			}
			r.mu.Unlock()
			if newest > last { // otherwise the agents have finished
				r.logf("%s", progressLine(now.Sub(start), all, nodes.Load().(string)))
			}
		case <-ctx.Done():
			return
		}
	}
}

// unknownCores stands for the CPU usage of servers whose metrics are not available.
const unknownCores = "-"

// watchNodes stores the number of cores that the nodes use, as text, once a second. It has its own goroutine because an
// overloaded server is slow to answer.
func (r *run) watchNodes(ctx context.Context, text *atomic.Value) {
	meter := targetMeter{targets: r.o.Targets}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		if cores, ok := r.nodeCores(ctx, &meter); ok {
			text.Store(fmt.Sprintf("%.2f", cores))
		} else {
			text.Store(unknownCores)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (r *run) nodeCores(ctx context.Context, meter *targetMeter) (cores float64, ok bool) {
	if r.mesh == nil {
		cores, _, ok = meter.read(ctx)
		return cores, ok
	}
	r.mesh.mu.Lock()
	defer r.mesh.mu.Unlock()
	return r.mesh.cores, true
}

// progressHeader holds the column headings for progressLine.
const progressHeader = "  time  connected  Mbit/s   lost  latency p50, p99 (ms)  frozen     cores: clients  nodes"

// progressLine formats the latest second, summed over all agents. nodes is the number of cores that the nodes are
// using.
func progressLine(at time.Duration, all []*result.Snapshot, nodes string) string {
	var sum result.Second
	planned, failed, waiting := 0, 0, 0
	for _, s := range all {
		planned += s.Planned
		failed += s.Errors
		waiting += s.Waiting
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
	text := fmt.Sprintf("%4.0f s  %-9s %7.1f %5.2f%%  %11d %9d  %-9s %15.2f %6s", at.Seconds(), fmt.Sprintf("%d/%d", sum.People, planned),
		float64(sum.Bytes)*8/1e6, lost, sum.Delay.At(50).Milliseconds(), sum.Delay.At(99).Milliseconds(),
		fmt.Sprintf("%d/%d", sum.Frozen, sum.Watched), sum.Generator.Seconds(), nodes)
	if failed > 0 {
		text += fmt.Sprintf("  %d failed to join", failed)
	}
	if waiting > 0 {
		text += fmt.Sprintf("  %d in the waiting room", waiting)
	}
	return text
}
