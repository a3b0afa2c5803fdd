package policy

import (
	"time"

	"maille/mesh/view"
)

// Refusal says why a node cannot be chosen. It is empty if the node can.
type Refusal string

const (
	RefusedRegion Refusal = "region not allowed"
	RefusedAvoid  Refusal = "just failed"
	// Other values are the state of a node that does not serve: "draining", "left".
)

// Row is the cost of one node, in milliseconds. The node with the lowest sum is chosen.
type Row struct {
	Node    string
	Region  string
	Serves  bool
	Refused Refusal

	Access   float64 // one way, from the participant to the node
	Mesh     float64 // one way, mean from the node to those that already serve the room
	Crossing float64 // the participant connects to another region
	New      float64 // the node does not serve the room yet
	Again    float64 // the participant moves, and may have to move from this node soon
	Load     float64 // use of the processors or of the bandwidth, and participants

	// CPU and Network are the shares of the processors and of the bandwidth in use.
	CPU, Network float64

	tie uint64
}

// Eligible reports whether the node can be chosen.
func (r Row) Eligible() bool { return r.Refused == "" }

// Near reports whether the node is in the participant's own region.
func (r Row) Near() bool { return r.Crossing == 0 }

// Full reports whether the node's use has reached the reserve for rerouted participants.
func (r Row) Full() bool { return r.Load >= fullCost }

// Busy reports whether a node of the region that does not serve the room yet may be cheaper.
func (r Row) Busy() bool { return r.Load >= newNode }

// Cost is the sum of the parts.
func (r Row) Cost() float64 { return r.Access + r.Mesh + r.Crossing + r.New + r.Again + r.Load }

// location is where a participant is: its region, and the nodes in it.
type location struct {
	region string
	near   []view.Node
}

// locate returns the participant's location: its own region if that has nodes, or else the
// region of the node it connected to.
func locate(v view.Snapshot, req Request) location {
	if in := v.InRegion(req.Region); req.Region != "" && len(in) > 0 {
		return location{region: req.Region, near: in}
	}
	if n, ok := v.Node(req.Entry); ok {
		return location{region: n.Region, near: v.InRegion(n.Region)}
	}
	return location{}
}

func (r *Row) score(v view.Snapshot, n view.Node, c location, serving []view.Node, req Request) {
	if n.Region == c.region {
		// All nodes of the region cost the same.
		r.Access = ms(localRTT) / 2
	} else {
		r.Access = ms(nearest(v, c.near, n)) / 2
		r.Crossing = crossing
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
		r.New = newNode
	}
	r.Load = loadCost(n.Load, req.Recent[n.Name])
	r.CPU, r.Network = n.Load.CPU, network(n.Load)
}

// nearest returns the shortest round trip from any of the nodes to n.
func nearest(v view.Snapshot, from []view.Node, n view.Node) time.Duration {
	best := unknownRTT
	for i, f := range from {
		if d := rtt(v, f, n); i == 0 || d < best {
			best = d
		}
	}
	return best
}

// rtt returns the round trip between two nodes. One that has just started has no coordinates yet, but this node has
// measured its link. The way through this node is then an upper bound.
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
