package health

import (
	"cmp"
	"maps"
	"slices"

	"maille/mesh/view"
)

// graph holds what nodes report about their own links. For each node that has reported, it maps the peers with which
// that node can exchange media to the region of the transit node, or to "" if there is none.
type graph map[string]map[string]string

// allows reports whether media that must stay within regions may pass through a region. No regions means no limit.
func allows(regions []string, region string) bool {
	return region == "" || len(regions) == 0 || slices.Contains(regions, region)
}

// linked reports whether one of two nodes says that they can exchange media, and the other does not deny it.
func (g graph) linked(a, b string, regions []string) bool {
	says := func(from, to string) bool {
		transit, ok := g[from][to]
		return ok && allows(regions, transit)
	}
	return (says(a, b) || says(b, a)) && (g[a] == nil || says(a, b)) && (g[b] == nil || says(b, a))
}

// sides groups the nodes of the given regions that can exchange media, largest group first. Every node that has the
// same reports gets the same order. A node that appears in no report may be dead, and is left out.
func (g graph) sides(nodes []view.Node, regions []string) (sides [][]string) {
	left := make(map[string]bool)
	for _, n := range nodes {
		if n.State != view.Left && allows(regions, n.Region) {
			left[n.Name] = true
		}
	}
	for _, start := range slices.Sorted(maps.Keys(g)) {
		if !left[start] {
			continue
		}
		side := []string{start}
		delete(left, start)
		for i := 0; i < len(side); i++ {
			for node := range left {
				if g.linked(side[i], node, regions) {
					side = append(side, node)
					delete(left, node)
				}
			}
		}
		slices.Sort(side)
		sides = append(sides, side)
	}
	slices.SortFunc(sides, func(a, b []string) int {
		return cmp.Or(accepting(nodes, b)-accepting(nodes, a), cmp.Compare(a[0], b[0]))
	})
	return sides
}

// accepting counts the nodes of a side that are not draining.
func accepting(nodes []view.Node, side []string) (count int) {
	for _, n := range nodes {
		if _, in := slices.BinarySearch(side, n.Name); in && n.State == view.Serving {
			count++
		}
	}
	return count
}

// cutOff returns the nodes whose side is smaller than another. If all sides are equal, as when the fault affects every
// node, there are none.
func (g graph) cutOff(nodes []view.Node) (out []string) {
	sides := g.sides(nodes, nil)
	for _, side := range sides {
		if accepting(nodes, side) < accepting(nodes, sides[0]) {
			out = append(out, side...)
		}
	}
	return out
}

// apart returns the nodes on which a participant would not hear the others of a room. A room gathers on the largest
// side that already serves it. A new room only avoids the nodes that are cut off.
func (g graph) apart(nodes []view.Node, serving, regions []string) []string {
	sides := g.sides(nodes, regions)
	for i, side := range sides {
		serves := slices.ContainsFunc(serving, func(node string) bool { return slices.Contains(side, node) })
		if serves && accepting(nodes, side) > 0 {
			return slices.Concat(slices.Delete(sides, i, i+1)...)
		}
	}
	return g.cutOff(nodes)
}
