package cluster

import (
	"sync"
	"time"

	"maille/mesh/view"
	"maille/relay/fault"
)

// witnessInterval is how often this node asks its peers about a node to which it has no link. Gossip drops a failed node
// within seconds, so the polling continues for long only between the two ends of a broken link.
const witnessInterval = time.Second

// Health returns what this node knows about another, or about itself. It does not block.
func (c *Cluster) Health(node string) Health {
	if node == c.self {
		return Health{Verdict: Responsive}
	}
	evidence := c.transport.Evidence(node)
	if evidence.LinkUp { // the usual case needs no witnesses, and so no lock
		return judge(evidence, time.Time{})
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	since, known := c.downSince[node]
	if !known {
		since = c.started
	}
	return judge(evidence, since)
}

// watchUnlinked polls peers about the nodes to which this node has no link, until the Cluster is closed. It is idle
// while all links are up.
func (c *Cluster) watchUnlinked() {
	var again <-chan time.Time
	for {
		due := false
		select {
		case <-c.ctx.Done():
			return
		case <-c.recheck:
		case <-again:
			due = true
		}
		var wg sync.WaitGroup
		unlinked := c.unlinked()
		for node := range unlinked {
			// A node that has just joined has no links yet. Defer its check to the next round, or each join would cause
			// N² calls.
			if c.Health(node).Alive() || due {
				fault.Critical(&wg, func() { c.check(node) })
			}
		}
		wg.Wait()
		if due {
			again = nil
		}
		if again == nil && len(unlinked) > 0 {
			again = time.After(witnessInterval)
		}
	}
}

// unlinked returns the nodes that have no link to this node but may be alive, because gossip lists them or they were
// alive when last checked.
func (c *Cluster) unlinked() map[string]bool {
	out := make(map[string]bool)
	for _, m := range c.transport.Members().Nodes {
		if m.State != view.Left {
			out[m.Name] = true
		}
	}
	c.mu.Lock()
	for node, since := range c.downSince {
		if since.IsZero() {
			out[node] = true
		}
	}
	c.mu.Unlock()
	for node := range out {
		if c.Health(node).Linked() {
			delete(out, node)
		}
	}
	return out
}

func (c *Cluster) check(node string) {
	var heard bool
	if c.Health(node).Alive() { // only the silence of all peers ends that
		heard, _ = c.askWitnesses(c.ctx, node)
	} else {
		heard = c.sampleWitnesses(node)
	}
	heard = heard || c.Health(node).Linked()
	c.mu.Lock()
	since, known := c.downSince[node]
	changed := heard != (known && since.IsZero())
	switch {
	case changed && heard:
		c.downSince[node] = time.Time{}
	case changed:
		c.downSince[node] = time.Now()
	}
	c.mu.Unlock()
	if changed {
		c.notify(node)
	}
}
