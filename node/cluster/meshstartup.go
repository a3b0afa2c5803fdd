package cluster

import (
	"context"
	"slices"
	"time"

	"maille/placement/consensus"
)

const (
	// firstLinksTimeout is how long after its start a node may still be connecting to healthy peers: gossip, then a
	// handshake with the farthest region.
	firstLinksTimeout      = time.Second
	firstLinksPollInterval = 10 * time.Millisecond
)

// AwaitFirstLinks waits until a node that has just restarted is linked to the other nodes.
// It returns immediately once the node has run for firstLinksTimeout.
func (m *Mesh) AwaitFirstLinks(ctx context.Context) {
	unlinked := func(s consensus.Server) bool { return !m.cluster.Health(s.Name).Linked() }
	for ctx.Err() == nil && time.Since(m.cluster.started) < firstLinksTimeout && slices.ContainsFunc(m.Raft().Servers(), unlinked) {
		time.Sleep(firstLinksPollInterval)
	}
}
