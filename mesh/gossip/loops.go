package gossip

import (
	"context"
	"fmt"
	"time"
)

// noWait makes memberlist's UpdateNode return without waiting for its broadcast to be sent.
const noWait = time.Nanosecond

// broadcastLoop broadcasts this node's metadata and load. It is the only goroutine that calls memberlist's UpdateNode
// or Leave, so no update can follow the leave message and resurrect the node.
func (g *Gossip) broadcastLoop() {
	tick := time.NewTicker(metricsInterval)
	defer tick.Stop()
	left := false
	for {
		select {
		case <-g.ctx.Done():
			return
		case <-g.metaChanged:
			if !left {
				g.list.UpdateNode(noWait) // it can only fail with a timeout, which is expected
			}
		case req := <-g.leaveRequests:
			var err error
			if !left {
				left = true
				err = g.announceLeave(req.ctx)
			}
			req.done <- err
		case now := <-tick.C:
			if l, ok := g.table.ownLoad(); ok {
				l.Coordinate = g.rtt.encode()
				g.loads.put(l.Node, marshal(l))
			}
			if g.table.expire(now) {
				g.wake(g.membersChanged)
			}
		}
	}
}

func (g *Gossip) announceLeave(ctx context.Context) error {
	// Broadcast the Left state first. Without it, other nodes cannot distinguish a graceful leave from a failure.
	if err := g.list.UpdateNode(leaveTimeout(ctx)); err != nil {
		g.log.Warn("gossip: leaving before the state could be sent to others", "err", err)
	}
	if err := g.list.Leave(leaveTimeout(ctx)); err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	return nil
}

// notifyLoop calls OnChange.
func (g *Gossip) notifyLoop() {
	tick := time.NewTicker(metricsInterval)
	defer tick.Stop()
	for {
		select {
		case <-g.ctx.Done():
			return
		case <-g.membersChanged:
			t := time.NewTimer(coalesceWindow)
			select {
			case <-g.ctx.Done():
				t.Stop()
				return
			case <-t.C:
			}
			select {
			case <-g.membersChanged:
			default:
			}
		case <-tick.C:
			if !g.metricsChanged.Load() {
				continue
			}
		}
		g.metricsChanged.Store(false)
		if g.cfg.OnChange != nil {
			g.cfg.OnChange(g.Snapshot())
		}
	}
}
