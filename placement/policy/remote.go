package policy

import (
	"maps"
	"slices"
	"time"

	"maille/mesh/view"
)

// Raft's timeouts grow with the longest RTT between two voters, so a single voter overseas makes every election several
// times slower. Remote regions therefore get voters last.

const (
	// A voter is remote if its region is more than remoteRTT farther from the nodes than the most central region is. Two
	// such regions can be twice that apart, which is the most that consensus.DefaultTimings allows for.
	remoteRTT = 50 * time.Millisecond
	// Only a server within centralRTT replaces a remote voter. The gap keeps estimation errors from moving votes back and forth.
	centralRTT = 30 * time.Millisecond
)

// Distances holds by how much each region's median RTT to the nodes exceeds the lowest of any region. Regions without
// enough measurements are absent.
type Distances map[string]time.Duration

// RegionDistances takes the best node of each region, so that an overloaded node's slow replies do not count.
func RegionDistances(v view.Snapshot) Distances {
	d := make(Distances)
	for _, n := range v.Nodes {
		if rtt, ok := MedianRTT(v, n.Name); ok {
			if best, seen := d[n.Region]; !seen || rtt < best {
				d[n.Region] = rtt
			}
		}
	}
	if len(d) > 0 {
		lowest := slices.Min(slices.Collect(maps.Values(d)))
		for region := range d {
			d[region] -= lowest
		}
	}
	return d
}

// Central reports whether a server is among the preferred voters. In doubt, a voter is and any other server is not, so
// that nothing changes.
func (d Distances) Central(region string, votes bool) bool {
	distance, known := d[region]
	if votes {
		return distance <= remoteRTT
	}
	return known && distance <= centralRTT
}

// MedianRTT returns the median RTT from a node to the other nodes. It returns false if fewer than half of those RTTs
// are known.
func MedianRTT(v view.Snapshot, node string) (time.Duration, bool) {
	var all []time.Duration
	for _, n := range v.Nodes {
		if d, ok := v.RTT[view.Pair(node, n.Name)]; ok && n.Name != node {
			all = append(all, d)
		}
	}
	if len(all) == 0 || 2*len(all) < len(v.Nodes)-1 {
		return 0, false
	}
	slices.Sort(all)
	return all[len(all)/2], true
}
