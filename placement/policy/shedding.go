package policy

import (
	"slices"
	"time"

	"maille/mesh/view"
)

// maxReliefRTT is how far away a node in another region may be to take work from one that sheds video. It covers a
// continent. Beyond that, the added latency harms a meeting more than the reduced quality does.
const maxReliefRTT = 50 * time.Millisecond

// strained holds the names of the nodes that shed video, or that compete for CPU time with a node that lacks it. The
// latter can look healthy, but only because they have less to do.
type strained map[string]bool

func findStrained(v view.Snapshot) (s strained) {
	for _, n := range v.Nodes {
		if n.Load.Shedding == view.NoShortage || n.State == view.Left {
			continue
		}
		if s == nil {
			s = make(strained)
		}
		s[n.Name] = true
		for _, other := range v.Nodes {
			if n.Load.Shedding == view.CPUShortage && other.Load.CPUPool == n.Load.CPUPool {
				s[other.Name] = true
			}
		}
	}
	return s
}

// hasCapacity reports whether a node is known to have spare capacity that clients can reach.
func (s strained) hasCapacity(n view.Node) bool {
	l := n.Load
	return n.State == view.Serving && l.Reach == view.Reachable && l.CPUPool != 0 && !s[n.Name] && l.Overload < view.RefusesRooms && !Busy(l, false)
}

// relieves reports whether work is better off on to than on the strained node from.
func (s strained) relieves(v view.Snapshot, from, to view.Node) bool {
	return s.hasCapacity(to) && (from.Region == to.Region || rtt(v, from, to) <= maxReliefRTT)
}

// penaliseShedding makes a strained node count as full if another node relieves it. If the node serves the room, the
// other node must serve it too, because relaying a meeting costs as much as serving one more participant. rows is in
// the order of v.Nodes.
func penaliseShedding(v view.Snapshot, rows []Row) {
	s := findStrained(v)
	for i, row := range rows {
		relieves := func(other Row) bool {
			to, _ := v.Node(other.Node)
			return other.Eligible() && (other.Serves || !row.Serves) && s.relieves(v, v.Nodes[i], to)
		}
		if s[row.Node] && row.Eligible() && slices.ContainsFunc(rows, relieves) {
			rows[i].Load += fullCost
		}
	}
}
