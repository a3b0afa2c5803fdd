package cluster

import (
	"context"
	"sync"
	"sync/atomic"

	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// hearsMethod asks a peer whether the node named in the request is Responsive. If so, the response contains that
// node's name.
const hearsMethod = "HearsNode"

// witnessPoll collects the answers of all peers about one node.
type witnessPoll struct {
	heard, missed atomic.Int32 // peers that have and have not recently received data from the node
	done          chan struct{}
}

// askWitnesses asks all peers whether they have recently received data from a node. It returns whether any peer has,
// and the number of nodes that have not, including this one. If ctx is done first, it returns the answers so far.
//
// Concurrent callers share one poll. Otherwise each call to a failed node would cost a request to every peer.
func (c *Cluster) askWitnesses(ctx context.Context, node string) (heard bool, missed int) {
	c.mu.Lock()
	p := c.polls[node]
	if p == nil {
		p = &witnessPoll{done: make(chan struct{})}
		if c.closed {
			close(p.done)
		} else {
			c.polls[node] = p
			fault.Critical(&c.wg, func() { c.runPoll(p, node) })
		}
	}
	c.mu.Unlock()
	select {
	case <-p.done:
	case <-ctx.Done():
	}
	return p.heard.Load() > 0, 1 + int(p.missed.Load())
}

func (c *Cluster) runPoll(p *witnessPoll, node string) {
	ctx, cancel := context.WithTimeout(c.ctx, ReachTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, peer := range c.Peers() {
		if peer == node || !c.Health(peer).Responsive() {
			continue
		}
		fault.Critical(&wg, func() {
			switch a, err := c.transport.Call(ctx, peer, &meshpb.RoomCall{Method: hearsMethod, Request: []byte(node)}); {
			case err != nil:
			case a.Node == node:
				p.heard.Add(1)
			default:
				p.missed.Add(1)
			}
		})
	}
	wg.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.polls, node)
	close(p.done)
}

func (c *Cluster) answerHears(_ context.Context, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	if node := string(call.Request); c.Health(node).Responsive() {
		return &meshpb.RoomAnswer{Node: node}, nil
	}
	return new(meshpb.RoomAnswer), nil
}
