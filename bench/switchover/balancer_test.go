package switchover

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// outageTimeout is how long after the kill a request may fail: the others must notice it, and elect a leader.
const outageTimeout = 15 * time.Second

// balancer is the application's one server URL. It leads to LiveKit until the nodes take it.
type balancer struct {
	healthy  atomic.Pointer[[]*node] // nil while the URL leads to LiveKit
	killedAt atomic.Pointer[time.Time]

	requests, retries atomic.Int32
}

func (b *balancer) routeTo(nodes []*node) { b.healthy.Store(&nodes) }

// pick returns a random healthy node, or nil while the URL leads to LiveKit.
func (b *balancer) pick(random *rand.Rand) *node {
	nodes := b.healthy.Load()
	if nodes == nil {
		return nil
	}
	return (*nodes)[random.IntN(len(*nodes))]
}

// disturbed reports whether the kill may have disturbed something that started at the given time and has just ended.
func (b *balancer) disturbed(started time.Time) bool {
	killed := b.killedAt.Load()
	return killed != nil && started.Before(killed.Add(outageTimeout))
}

// do sends a request to the URL. It only retries one that the kill may have disturbed.
func (b *balancer) do(ctx context.Context, random *rand.Rand, request func(addr string) error) error {
	b.requests.Add(1)
	for {
		addr, started := liveKitAddr, time.Now()
		if n := b.pick(random); n != nil {
			addr = n.signalAddr()
		}
		if err := request(addr); err == nil || ctx.Err() != nil || !b.disturbed(started) {
			return err
		}
		b.retries.Add(1)
		time.Sleep(pollInterval)
	}
}
