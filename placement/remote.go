package placement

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

// distances holds by how much each region's median RTT to the nodes exceeds the lowest of any region. Regions without
// enough measurements are absent.
type distances map[string]time.Duration

// regionDistances takes the best node of each region, so that an overloaded node's slow replies do not count.
func regionDistances(v view.Snapshot) distances {
	d := make(distances)
	for _, n := range v.Nodes {
		if rtt, ok := medianRTT(v, n.Name); ok {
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

// central reports whether a server is among the preferred voters. In doubt, a voter is and any other server is not, so
// that nothing changes.
func (d distances) central(region string, votes bool) bool {
	distance, known := d[region]
	if votes {
		return distance <= remoteRTT
	}
	return known && distance <= centralRTT
}
