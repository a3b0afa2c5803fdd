package cluster

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// hearsMethod asks a peer whether the node named in the request is Responsive. If so, the response contains that
// node's name.
const hearsMethod = "HearsNode"

// witnessSampleSize is how many peers are asked whether a node that is Down has returned. Every node repeats that
// question each second, about each node of a lost region or of a cluster that is starting.
const witnessSampleSize = 6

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
	c.ask(p, node, c.witnesses(node))
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.polls, node)
	close(p.done)
}

// sampleWitnesses reports whether one of a few random peers has recently received data from a node.
func (c *Cluster) sampleWitnesses(node string) (heard bool) {
	var p witnessPoll
	peers := c.witnesses(node)
	rand.Shuffle(len(peers), func(i, j int) { peers[i], peers[j] = peers[j], peers[i] })
	c.ask(&p, node, peers[:min(len(peers), witnessSampleSize)])
	return p.heard.Load() > 0
}

func (c *Cluster) witnesses(node string) []string {
	return slices.DeleteFunc(slices.Clone(c.Peers()), func(peer string) bool { return peer == node || !c.Health(peer).Responsive() })
}

// ask adds the answers of peers to p. It takes at most ReachTimeout.
func (c *Cluster) ask(p *witnessPoll, node string, peers []string) {
	ctx, cancel := context.WithTimeout(c.ctx, ReachTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, peer := range peers {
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
}

func (c *Cluster) answerHears(_ context.Context, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	node := string(call.Request)
	switch h := c.Health(node); {
	case !h.Responsive():
		return new(meshpb.RoomAnswer), nil
	case h.Unprobed: // the caller counts an error as an abstention
		return nil, status.Errorf(codes.Unavailable, "the link to node %s is idle", node)
	}
	return &meshpb.RoomAnswer{Node: node}, nil
}
