package sizing

import (
	"slices"

	"maille/mesh/view"
)

// without returns the cluster after some nodes have failed and their participants have reconnected. At least one node
// must remain. Neither c nor the meetings change.
func (c *cluster) without(meetings []*meeting, lost func(node int) bool) *cluster {
	after := *c
	after.nodes = slices.Clone(c.nodes)
	after.view.Nodes = slices.DeleteFunc(slices.Clone(c.view.Nodes), func(n view.Node) bool { return lost(c.index[n.Name]) })
	var hit []*meeting
	var home int
	for _, m := range meetings {
		if !slices.ContainsFunc(m.sites, func(s site) bool { return lost(s.node) }) {
			continue
		}
		m = &meeting{name: m.name, from: m.from, at: slices.Clone(m.at), sites: m.sites}
		for i, node := range m.at {
			if lost(node) {
				m.at[i], home = unplaced, c.nodes[node].region
			}
		}
		after.charge(m)
		hit = append(hit, m)
	}
	for node := range after.nodes {
		after.gossip(node)
	}
	entries := after.nearestNodes(home)
	for i, m := range hit {
		after.seat(m, entries[i%len(entries)])
	}
	return &after
}

// nearestNodes returns the running nodes with the lowest RTT from a region, to which geo-DNS would send its clients.
func (c *cluster) nearestNodes(region int) (names []string) {
	rtt := func(name string) int { return int(c.regions[region].rtt[c.nodes[c.index[name]].region]) }
	nearest := slices.MinFunc(c.view.Nodes, func(a, b view.Node) int { return rtt(a.Name) - rtt(b.Name) })
	for _, n := range c.view.Nodes {
		if rtt(n.Name) == rtt(nearest.Name) {
			names = append(names, n.Name)
		}
	}
	return names
}

// worstCase holds the highest figures of any node of a region, over several states of a cluster.
type worstCase struct {
	utilisation  float64
	participants int
}

func (c *cluster) raise(worst []worstCase) {
	for i, n := range c.nodes {
		w := &worst[n.region]
		w.utilisation, w.participants = max(w.utilisation, c.utilisation(i)), max(w.participants, n.participants)
	}
}

// afterNodeLoss returns each region's worst case, if any one node fails. With several spare nodes, as many fail
// together in that node's region.
func (c *cluster) afterNodeLoss(meetings []*meeting, spares int) []worstCase {
	worst := make([]worstCase, len(c.regions))
	c.raise(worst)
	for r := range c.regions {
		var nodes []int
		for i, n := range c.nodes {
			if n.region == r {
				nodes = append(nodes, i)
			}
		}
		count := min(max(spares, 1), len(nodes), len(c.nodes)-1)
		for first := range nodes {
			lost := slices.Concat(nodes, nodes)[first:][:count]
			c.without(meetings, func(node int) bool { return slices.Contains(lost, node) }).raise(worst)
		}
	}
	return worst
}

// RegionLoss describes the cluster after the loss of one region at the peak.
type RegionLoss struct {
	// MovedTo lists the regions that take its participants, those that take the most first.
	MovedTo []Move `json:"moved_to"`
	// Load is the utilisation of the busiest remaining node. Overloaded is true if that node has to shed video.
	Load       float64 `json:"load"`
	Overloaded bool    `json:"overloaded"`
	// Quorum is true if a majority of the voters remains.
	Quorum bool `json:"quorum"`
}

// Move is the number of additional participants that a region serves.
type Move struct {
	Region       string `json:"region"`
	Participants int    `json:"participants"`
}

// sheddingUtilisation is the point at which a node sheds video for its bandwidth, and refuses joins for its CPU.
const sheddingUtilisation = 0.95

// afterRegionLoss needs a cluster of several regions.
func (c *cluster) afterRegionLoss(meetings []*meeting, region int, voters []string) *RegionLoss {
	lost := func(node int) bool { return c.nodes[node].region == region }
	after, loss := c.without(meetings, lost), &RegionLoss{MovedTo: []Move{}}
	gained := make([]int, len(c.regions))
	remaining := 0
	for i, n := range after.nodes {
		gained[n.region] += n.participants - c.nodes[i].participants
		loss.Load = max(loss.Load, after.utilisation(i))
		if !lost(i) && slices.Contains(voters, n.name) {
			remaining++
		}
	}
	for r, participants := range gained {
		if participants > 0 {
			loss.MovedTo = append(loss.MovedTo, Move{c.regions[r].name, participants})
		}
	}
	slices.SortStableFunc(loss.MovedTo, func(a, b Move) int { return b.Participants - a.Participants })
	loss.Load, loss.Overloaded, loss.Quorum = round(loss.Load), loss.Load >= sheddingUtilisation, remaining > len(voters)/2
	return loss
}
