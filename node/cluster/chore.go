package cluster

import (
	"maps"
	"slices"
	"time"
)

// Chore is recurring work that one node does for the others, such as sweeping a bucket. It must be idempotent and keep
// no state on its node, because nothing records who does it: each side of a partition designates a node, and the work
// moves back as soon as an earlier node returns. Work that must stay on its node needs a lease from package store.
type Chore struct {
	// Delay is how long a node must be Down before the next one does the chore. It also limits how long a node that has
	// just started waits for peers that it has not seen yet.
	Delay time.Duration
	// Eligible reports whether a node may do the chore. If it is nil, every node may.
	Eligible func(node string) bool
}

// Designated reports whether this node must do a chore now: it is eligible, and every eligible node whose name sorts
// before its own has been Down for the chore's Delay. It needs no quorum and sends no message. All releases in a
// cluster must use the same order.
func (c *Cluster) Designated(chore Chore) bool {
	// Gossip can drop a failed node before the delay has passed, so the candidates cannot come from Nodes.
	c.mu.Lock()
	seen := slices.Collect(maps.Keys(c.downSince))
	c.mu.Unlock()
	v := choreView{self: c.self, started: c.started, seen: seen, health: c.Health, size: c.transport.Size}
	return chore.designates(v, time.Now())
}

// choreView is what one node knows about the cluster. Its functions are only called if the decision depends on them.
type choreView struct {
	self    string
	started time.Time
	seen    []string // the other nodes that have been alive since started
	health  func(node string) Health
	size    func() int // see Transport.Size
}

func (chore Chore) designates(v choreView, now time.Time) bool {
	if !chore.allows(v.self) {
		return false
	}
	if now.Sub(v.started) < chore.Delay && len(v.seen)+1 < v.size() {
		return false
	}
	return !slices.ContainsFunc(v.seen, func(node string) bool {
		return node < v.self && chore.allows(node) && !v.health(node).DownFor(chore.Delay, now)
	})
}

func (chore Chore) allows(node string) bool { return chore.Eligible == nil || chore.Eligible(node) }
