package estimate

import (
	"time"

	"maille/mesh/view"
)

// unknownDistance is longer than any real path, so that nothing is tried in a region whose position is unknown.
const unknownDistance = time.Hour

// distances gives the RTTs between regions.
type distances struct {
	view  view.Snapshot
	nodes map[string]string // by region: this node, or one whose RTT it has measured
}

func distancesOf(v view.Snapshot) distances {
	d := distances{v, make(map[string]string)}
	for _, n := range v.Nodes {
		if _, known := v.RTT[view.Pair(v.Self, n.Name)]; n.Name == v.Self || known && d.nodes[n.Region] == "" {
			d.nodes[n.Region] = n.Name
		}
	}
	return d
}

// between returns the RTT between two regions. Between two other nodes, gossip has an estimate at best, which is
// clamped to what this node's own measurements allow.
func (d distances) between(a, b string) time.Duration {
	x, y := d.nodes[a], d.nodes[b]
	switch {
	case a == b:
		return 0
	case x == "" || y == "":
		return unknownDistance
	}
	toX, toY := d.view.RTT[view.Pair(d.view.Self, x)], d.view.RTT[view.Pair(d.view.Self, y)]
	return min(max(d.view.RTT[view.Pair(x, y)], (toX-toY).Abs()), toX+toY)
}
