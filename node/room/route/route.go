// Package route chooses the upstream node from which this node pulls a remote track.
//
// The upstream is one of three nodes: the track's origin, where it is published; this region's gateway, so that a track
// crosses between two regions only once; or, while a link is down, a third node that pulls the track from the origin.
//
// Routing loops cannot form, even if nodes disagree about links, placement or a publisher's migration. This relies on a
// node's region never changing: a node relays a track to other regions only if it pulls the track directly from the
// origin, and otherwise relays it within its own region only if it pulls it from outside (see MayServe). When a node's
// upstream changes, it cuts off the nodes that it may no longer serve.
package route

import "slices"

// Ways holds the inputs to the routing decision.
type Ways struct {
	Self, Region string // this node's name and region
	Origin       string
	// Serving lists the nodes by region. The first one that is reachable is the region's gateway.
	Serving map[string][]string
	// Linked reports whether the link to a node is up. Avoid reports whether the node recently refused the track.
	Linked, Avoid func(node string) bool
}

func (w *Ways) usable(node string) bool {
	return node != w.Self && w.Linked(node) && !w.Avoid(node)
}

// Upstream returns the node to pull the track from, or "" if none is currently available.
func (w *Ways) Upstream() string {
	direct := w.usable(w.Origin)
	if w.regionOf(w.Origin) == w.Region && direct {
		return w.Origin
	}
	if gateway := w.gateway(); gateway != w.Self && gateway != "" {
		return gateway
	}
	if direct {
		return w.Origin
	}
	return w.intermediate()
}

func (w *Ways) gateway() string {
	i := slices.IndexFunc(w.Serving[w.Region], func(node string) bool { return node == w.Self || w.usable(node) })
	if i < 0 {
		return ""
	}
	return w.Serving[w.Region][i]
}

// intermediate returns a node to relay through. It prefers the origin's region, where nodes pull the track directly
// from the origin. Nodes in this node's region are excluded, unless the origin is in the same region, because they pull
// the track from their gateway, which is this node.
func (w *Ways) intermediate() string {
	origin := w.regionOf(w.Origin)
	var near, far []string
	for region, nodes := range w.Serving {
		for _, node := range nodes {
			switch {
			case node == w.Origin || !w.usable(node):
			case region == origin:
				near = append(near, node)
			case region != w.Region:
				far = append(far, node)
			}
		}
	}
	for _, nodes := range [][]string{near, far} {
		if len(nodes) > 0 {
			return slices.Min(nodes)
		}
	}
	return ""
}

func (w *Ways) regionOf(node string) string {
	for region, nodes := range w.Serving {
		if slices.Contains(nodes, node) {
			return region
		}
	}
	return ""
}

// MayServe reports whether a node that pulls a track from via may relay it to a requester. requesterNear and viaNear
// indicate whether those nodes are in the same region as this one.
func MayServe(origin, via string, requesterNear, viaNear bool) bool {
	return via == origin || (requesterNear && !viaNear)
}
