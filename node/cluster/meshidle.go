package cluster

import (
	"slices"
	"sync/atomic"

	"maille/placement/consensus"
)

// maxNodesWithoutIdling is the largest cluster that probes all of its links at the full rate. That costs each node
// 40 probes a second, so there is little to save.
const maxNodesWithoutIdling = 9

// idlePolicy says which links may be probed less often while no room, track or proxied client uses them. Those to the
// voters may not: joins wait for the leader, and the voters are thereby reliable witnesses of every node.
type idlePolicy struct {
	voters atomic.Pointer[[]string] // nil in a small cluster
}

func (p *idlePolicy) update(servers []consensus.Server) {
	if len(servers) <= maxNodesWithoutIdling {
		p.voters.Store(nil)
		return
	}
	var voters []string
	for _, s := range servers {
		if s.Voter {
			voters = append(voters, s.Name)
		}
	}
	p.voters.Store(&voters)
}

// mayIdle implements link.Config.MayIdle.
func (p *idlePolicy) mayIdle(peer string) bool {
	voters := p.voters.Load()
	return voters != nil && !slices.Contains(*voters, peer)
}
