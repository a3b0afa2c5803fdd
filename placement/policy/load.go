package policy

import (
	"slices"

	"maille/mesh/view"
)

const (
	// FullUtilisation is the point above which a node is chosen last. The remaining capacity is reserved for
	// participants that fail over from another node.
	FullUtilisation = 0.85
	// Utilisation adds no cost up to freeUtilisation. Above that, the cost grows quadratically and reaches hotCost at
	// FullUtilisation.
	freeUtilisation = 0.5
	hotCost         = 60.0
	fullCost        = 1000.0
	// BusyUtilisation is the point at which the load cost equals newNodeCost, so that another node in the region
	// becomes cheaper.
	BusyUtilisation = 0.7
	// perParticipantCost spreads participants across idle nodes: 50 participants cost 1 ms.
	perParticipantCost = 0.02
	// minSampleParticipants is the number of participants a node needs before its utilisation gives a reliable estimate
	// of the load per participant.
	minSampleParticipants = 20
)

// network returns a node's bandwidth utilisation in the busier direction, or 0 if its bandwidth is unknown.
func network(l view.Load) float64 {
	if l.Bandwidth <= 0 {
		return 0
	}
	return max(l.BitsIn, l.BitsOut) / l.Bandwidth
}

// Utilisation returns the utilisation of a node's scarcest resource.
func Utilisation(l view.Load) float64 { return max(l.CPU, l.Memory, network(l)) }

// loadCost returns the cost of a node's load, in milliseconds. recent is the number of participants that were assigned
// to the node but are not reflected in its load yet. Each is assumed to add as much load as an existing participant.
func loadCost(l view.Load, recent int) float64 {
	participants := max(0, l.Participants)
	use := Utilisation(l)
	use += use * float64(recent) / float64(max(participants, minSampleParticipants))
	cost := perParticipantCost * float64(participants+recent)
	if l.Overload >= view.RefusesRooms { // ranks below every node that is merely full
		cost += 2 * fullCost * float64(l.Overload-view.RefusesRecordings)
	}
	switch {
	case use >= FullUtilisation:
		cost += fullCost * (1 + min(use, 1))
	case use > freeUtilisation:
		x := (use - freeUtilisation) / (FullUtilisation - freeUtilisation)
		cost += hotCost * x * x
	}
	return cost
}

// Busy reports whether a node has little spare capacity. before is the previous result for that node, which provides
// hysteresis: a node becomes busy at BusyUtilisation and stays busy until it falls below freeUtilisation.
func Busy(l view.Load, before bool) bool {
	use := Utilisation(l)
	return use >= BusyUtilisation || before && use > freeUtilisation
}

// Gateways sorts a room's serving nodes in one region, with the preferred gateway first. The first reachable node acts
// as the gateway: it receives the tracks from other regions and forwards them to the region's other nodes. Busy nodes
// are placed last to spare them that extra load. All nodes compute the same order, because they use the same view.
func Gateways(v view.Snapshot, nodes []string) []string {
	busy := func(name string) bool {
		n, _ := v.Node(name)
		return n.Load.Busy
	}
	if !slices.ContainsFunc(nodes, busy) {
		return nodes
	}
	out := slices.DeleteFunc(slices.Clone(nodes), busy)
	for _, name := range nodes {
		if busy(name) {
			out = append(out, name)
		}
	}
	return out
}
