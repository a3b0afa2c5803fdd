package policy

import (
	"time"

	"maille/mesh/view"
)

// Refusal is the reason why a node cannot be chosen. It is empty if the node is eligible.
type Refusal string

const (
	RefusedRegion Refusal = "region not allowed"
	RefusedAvoid  Refusal = "just failed"
	// RefusedUnreachable applies only while another node is eligible.
	RefusedUnreachable Refusal = "clients cannot reach it"
	// Any other value is the state of a node that is not serving: "draining" or "left".
)

// Row is the cost breakdown for one node, in milliseconds. The node with the lowest total is chosen.
type Row struct {
	Node    string
	Region  string
	Serves  bool
	Refused Refusal

	Access   float64 // one-way latency from the participant to the node
	Mesh     float64 // mean one-way latency from the node to the room's serving nodes
	Crossing float64 // penalty for connecting to another region
	New      float64 // penalty for a node that does not serve the room yet
	Again    float64 // penalty for migrating to a node that may itself restart soon
	Load     float64 // penalty for CPU or bandwidth utilisation, participant count and shedding

	// CPU and Network are the node's CPU and bandwidth utilisation, as fractions.
	CPU, Network float64

	tie uint64
}

// Eligible reports whether the node can be chosen.
func (r Row) Eligible() bool { return r.Refused == "" }

// Near reports whether the node is in the participant's own region.
func (r Row) Near() bool { return r.Crossing == 0 }

// Full reports whether the node is so loaded that only the headroom reserved for failover remains.
func (r Row) Full() bool { return r.Load >= fullCost }

// Busy reports whether the node is so loaded that another node in the region may be cheaper, even if that node does not
// serve the room yet.
func (r Row) Busy() bool { return r.Load >= newNodeCost }

// Cost returns the total cost.
func (r Row) Cost() float64 { return r.Access + r.Mesh + r.Crossing + r.New + r.Again + r.Load }

// location describes where a participant is: its region and the nodes in that region.
type location struct {
	region string
	near   []view.Node
}

// locate returns the participant's location: its own region if that region has nodes, and otherwise the region of its
// entry node.
func locate(v view.Snapshot, req Request) location {
	if in := v.InRegion(req.Region); req.Region != "" && len(in) > 0 {
		return location{region: req.Region, near: in}
	}
	if n, ok := v.Node(req.Entry); ok {
		return location{region: n.Region, near: v.InRegion(n.Region)}
	}
	return location{}
}

// Region returns the region in which Join locates the participant, or "" if it is unknown.
func Region(v view.Snapshot, req Request) string { return locate(v, req).region }

func (r *Row) score(v view.Snapshot, n view.Node, c location, serving []view.Node, req Request) {
	if n.Region == c.region {
		// The access latency is the same for all nodes in the participant's region.
		r.Access = ms(localRTT) / 2
	} else {
		r.Access = ms(nearest(v, c.near, n)) / 2
		r.Crossing = crossRegionCost
	}
	var sum float64
	others := 0
	for _, s := range serving {
		if s.Name != n.Name {
			sum += ms(rtt(v, s, n)) / 2
			others++
		}
	}
	if others > 0 {
		r.Mesh = sum / float64(others)
	}
	if !r.Serves {
		r.New = newNodeCost
	}
	r.Load = loadCost(n.Load, req.Recent[n.Name])
	r.CPU, r.Network = n.Load.CPU, network(n.Load)
}

// nearest returns the lowest RTT from any node in from to n.
func nearest(v view.Snapshot, from []view.Node, n view.Node) time.Duration {
	best := unknownRTT
	for i, f := range from {
		if d := rtt(v, f, n); i == 0 || d < best {
			best = d
		}
	}
	return best
}

// rtt returns the RTT between two nodes. A node that has just started has no network coordinates yet, but the local
// node has measured the RTT to it. In that case the path through the local node gives an upper bound.
func rtt(v view.Snapshot, a, b view.Node) time.Duration {
	if d, ok := v.RTT[view.Pair(a.Name, b.Name)]; ok && d >= 0 {
		return d
	}
	if a.Region == b.Region {
		return localRTT
	}
	toA, knowsA := v.RTT[view.Pair(v.Self, a.Name)]
	toB, knowsB := v.RTT[view.Pair(v.Self, b.Name)]
	if knowsA && knowsB && toA >= 0 && toB >= 0 {
		return min(toA+toB, unknownRTT)
	}
	return unknownRTT
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
