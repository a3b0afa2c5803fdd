package cluster

import (
	"slices"
	"time"

	"maille/mesh/view"
)

// Succession returns the candidates that are Alive, in takeover order. Nodes that agree on the candidates arrive at the
// same order without exchanging messages. All releases in a cluster must use the same order.
func (c *Cluster) Succession(candidates []string) []string {
	line := slices.DeleteFunc(slices.Clone(candidates), func(node string) bool { return !c.Health(node).Alive() })
	slices.Sort(line)
	return slices.Compact(line)
}

// Nodes returns the candidates for work that any node can do: this node, its peers and the members of gossip.
func (c *Cluster) Nodes() []string {
	nodes := append(c.Peers(), c.self)
	for _, m := range c.Members().Nodes {
		nodes = append(nodes, m.Name)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// ServingNodes returns the candidates for work that a draining node must not take.
func (c *Cluster) ServingNodes() (nodes []string) {
	for _, m := range c.Members().Nodes {
		if m.State == view.Serving {
			nodes = append(nodes, m.Name)
		}
	}
	return nodes
}

// Turn returns how many of the candidates come before this node in their Succession.
func (c *Cluster) Turn(candidates []string) int {
	turn, _ := slices.BinarySearch(c.Succession(candidates), c.self)
	return turn
}

// Takeover is the schedule on which nodes take over abandoned work. Each gets a turn, because those before it may be
// unable to do the work.
type Takeover struct {
	// Delay is how long the first node waits, and Stagger how much longer each further one does.
	Delay, Stagger time.Duration
	// From MaxTurn on, all nodes act together, which limits the wait in a large cluster. 0 means no limit.
	MaxTurn int
}

// Wait returns how long the node with the given turn waits.
func (t Takeover) Wait(turn int) time.Duration {
	if t.MaxTurn > 0 {
		turn = min(turn, t.MaxTurn)
	}
	return t.Delay + time.Duration(turn)*t.Stagger
}

// Inherits reports whether this node must now finish what a node has left. It is for work that is done in one step, and
// that two nodes may both do. Other work is a Chore, or needs a lease from package store.
func (c *Cluster) Inherits(node string, t Takeover) bool {
	h := c.Health(node)
	return !h.Alive() && h.DownFor(t.Wait(c.Turn(c.Nodes())), time.Now())
}
