package cluster

import "slices"

// Successor returns the node that should take over a task: the Alive candidate whose name sorts first, or "" if there
// is none. Nodes that agree on the candidates choose the same successor without exchanging messages. All existing
// releases sort by name, so the order must not change while older nodes can be in the cluster.
func (c *Cluster) Successor(candidates []string) string {
	if line := c.Succession(candidates); len(line) > 0 {
		return line[0]
	}
	return ""
}

// Succession returns the candidates that are Alive, in takeover order. If the first may be unable to do the work, the
// caller can let each subsequent node try after a delay.
func (c *Cluster) Succession(candidates []string) []string {
	line := slices.DeleteFunc(slices.Clone(candidates), func(node string) bool { return !c.Alive(node) })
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
