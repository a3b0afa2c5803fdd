package room

import (
	"context"
	"time"
)

// waiters holds the conditions that goroutines are waiting for, by the channel to close when they are met.
type waiters map[chan struct{}]func() bool

// await waits until ready returns true on the loop, and reports whether it did in time. ready is not called afterwards.
func (r *Room) await(ctx context.Context, timeout time.Duration, ready func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	met := make(chan struct{})
	if r.call(func() { r.waiters[met] = ready }) != nil {
		return false
	}
	select {
	case <-met:
		return true
	case <-r.done:
	case <-ctx.Done():
		_ = r.call(func() { delete(r.waiters, met) })
	}
	return false
}

// wake is called after every iteration of the loop.
func (ws waiters) wake() {
	for met, ready := range ws {
		if ready() {
			close(met)
			delete(ws, met)
		}
	}
}
