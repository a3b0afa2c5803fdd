package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"maille/mesh/view"
	meshpb "maille/proto/mesh"
)

const (
	// hearsMethod asks a node whether it hears the node named in the request. If so, the answer names that node. Older
	// releases answer Absent.
	hearsMethod = "HearsNode"
	// witnessInterval is how often peers are asked about a node that has no link to this one. Only the two ends of a
	// broken link ask for long, because gossip drops a failed node within seconds.
	witnessInterval = time.Second
)

// Alive reports whether a node is running. That is the case if it has a link to this node, or if a peer still hears it,
// so that one broken link does not start a takeover. Alive needs neither Raft nor a quorum.
func (c *Cluster) Alive(node string) bool {
	_, down := c.DownSince(node)
	return !down
}

// DownSince returns when a node stopped being Alive. For a node that has not been alive since this one started, that is
// the time of the start.
func (c *Cluster) DownSince(node string) (since time.Time, down bool) {
	if c.Linked(node) {
		return time.Time{}, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	since, known := c.downSince[node]
	if !known {
		return c.started, true
	}
	return since, !since.IsZero()
}

// watchUnlinked asks peers about the nodes without a link until the Cluster closes. It is idle while all links are up.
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
			// A new node has no links yet. It is checked in the next round, or each join would cause N² calls.
			if c.Alive(node) || due {
				wg.Go(func() { c.check(node) })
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

// unlinked returns the nodes without a link that may be alive: gossip lists them, or they were alive when last checked.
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
		if c.Linked(node) {
			delete(out, node)
		}
	}
	return out
}

func (c *Cluster) check(node string) {
	ctx, cancel := context.WithTimeout(c.ctx, ReachTimeout)
	defer cancel()
	heard, _ := c.askWitnesses(ctx, node)
	heard = heard || c.Linked(node)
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

// askWitnesses asks all peers whether they hear a node. It returns whether any does, and how many nodes do not,
// counting this one.
func (c *Cluster) askWitnesses(ctx context.Context, node string) (heard bool, missed int) {
	var (
		wg           sync.WaitGroup
		hear, others atomic.Int32
	)
	for _, peer := range c.Peers() {
		if peer == node || !c.Hears(peer) {
			continue
		}
		wg.Go(func() {
			switch a, err := c.transport.Call(ctx, peer, &meshpb.RoomCall{Method: hearsMethod, Request: []byte(node)}); {
			case err != nil || a.Absent:
			case a.Node == node:
				hear.Add(1)
			default:
				others.Add(1)
			}
		})
	}
	wg.Wait()
	return hear.Load() > 0, 1 + int(others.Load())
}

func (c *Cluster) answerHears(_ context.Context, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	if node := string(call.Request); c.Hears(node) {
		return &meshpb.RoomAnswer{Node: node}, nil
	}
	return new(meshpb.RoomAnswer), nil
}
