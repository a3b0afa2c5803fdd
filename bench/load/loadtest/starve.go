package loadtest

import (
	"context"
	"sync"
	"time"

	"maille/bench/load/result"
)

const (
	// starveDuration is long enough for a node to settle, and to try more than once whether the shortage is over.
	starveDuration = 20 * time.Second
	// maxSharers limits the processes that a "starve node" fault puts on one core.
	maxSharers = 100
)

// starve makes a node share one core with busy processes for starveDuration.
func (r *run) starve(ctx context.Context, a Action, wg *sync.WaitGroup) error {
	n, err := r.mesh.choose(ctx, a.Region)
	if err != nil {
		return err
	}
	start := time.Now()
	release, err := shareCore(n.cmd.Process.Pid, a.Sharers-1)
	if err != nil {
		return err
	}
	r.mark("node %s has 1/%d of a core", n.name, a.Sharers)
	wg.Go(func() {
		select {
		case <-time.After(starveDuration):
		case <-ctx.Done():
		}
		release()
		r.mark("node %s has its CPU back", n.name)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.starved = append(r.starved, result.Period{Start: start, End: time.Now()})
	})
	return nil
}
