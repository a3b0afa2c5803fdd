// Package view defines the cluster snapshot that gossip produces and that placement and the admin API read: nodes,
// regions, load and round-trip times.
//
// A Snapshot is one node's view at one point in time, and may be inaccurate. A node listed as serving may be
// unreachable from this node, and its name is authenticated only by the certificate it presents when a connection is
// made.
package view

import (
	"slices"
	"strings"
	"time"
)

// State is the lifecycle state that a node advertises.
type State uint8

const (
	Serving State = iota
	Draining
	Left
)

func (s State) String() string {
	names := [...]string{"serving", "draining", "left"}
	if int(s) >= len(names) {
		return "unknown"
	}
	return names[s]
}

// Node describes one node process, as reported by gossip. Addresses are host:port.
type Node struct {
	// Name is unique in the cluster and is the name in the node's certificate.
	Name string
	// Incarnation identifies the node's Raft store and changes whenever the store is recreated. The node's Raft server
	// ID is Name@Incarnation.
	Incarnation string
	Region      string
	Link        string // UDP address for QUIC links between nodes
	Cluster     string // TCP address for gRPC and Raft
	Signal      string // client-facing base URL for signalling
	Version     string
	State       State
	Voter       bool // eligible to be a Raft voter
	Started     time.Time
	// Keys is a digest of the runtime changes that operators or the cluster itself have made to the configured keys. It
	// is 0 if the node's version does not support such changes.
	Keys uint64
	// GossipKey identifies the node's gossip encryption key. It is a prefix of the key's hash.
	GossipKey uint32
	// LargeStore is always true. v1.4.0 limits the store to 448 MiB while a node does not advertise it.
	LargeStore bool
	Load       Load
}

// Load is a node's current load. It is distributed by gossip, so it is a few seconds old.
type Load struct {
	CPU          float64 // utilisation across all cores, 0 to 1, including ffmpeg
	Memory       float64 // fraction of the memory limit in use, including ffmpeg
	Rooms        int
	Participants int
	Tracks       int
	BitsIn       float64 // bit/s
	BitsOut      float64
	// Bandwidth is the node's capacity in bit/s in each direction, or 0 if unknown.
	Bandwidth float64
	// Busy is true if the node has little spare capacity. It has hysteresis, so it does not flap with the load.
	Busy bool
	// Overload says which new work the node refuses.
	Overload Overload
	// Shedding says why the node has recently reduced video quality.
	Shedding Shortage
	// CPUPool is equal for nodes that compete for the same CPU time. It is 0 if the node's release does not report Shedding.
	CPUPool uint64
	Cores   float64 // CPU capacity
	Reach   Reach
}

// Reach says whether clients can reach a node's media ports.
type Reach uint8

const (
	Reachable Reach = iota
	// Unreachable nodes get participants only if no other node can serve them.
	Unreachable
	// OnTrial nodes were unreachable. They get new participants, to detect a recovery, but none from running meetings.
	OnTrial
)

// Shortage is the resource that a node lacks.
type Shortage uint8

const (
	NoShortage Shortage = iota
	CPUShortage
	BandwidthShortage
)

// Overload is a degree of overload. Each one also refuses the work that the lower ones refuse.
type Overload uint8

const (
	AcceptsAll Overload = iota
	RefusesRecordings
	RefusesRooms
	RefusesJoins
)

// Snapshot is an immutable view of the cluster. Nodes are sorted by name.
type Snapshot struct {
	Self  string
	At    time.Time
	Nodes []Node
	// RTT holds round-trip times between nodes, measured or estimated, keyed by Pair. Pairs
	// without an estimate are absent.
	RTT map[[2]string]time.Duration
}

// Pair returns the Snapshot.RTT key for two nodes. The order of the arguments does not matter.
func Pair(a, b string) [2]string {
	if a > b {
		a, b = b, a
	}
	return [2]string{a, b}
}

// Node returns the named node.
func (s Snapshot) Node(name string) (Node, bool) {
	i, ok := slices.BinarySearchFunc(s.Nodes, name, func(n Node, name string) int {
		return strings.Compare(n.Name, name)
	})
	if !ok {
		return Node{}, false
	}
	return s.Nodes[i], true
}

// InRegion returns the nodes of a region, in name order.
func (s Snapshot) InRegion(region string) []Node {
	var out []Node
	for _, n := range s.Nodes {
		if n.Region == region {
			out = append(out, n)
		}
	}
	return out
}

// Regions returns the distinct regions, sorted.
func (s Snapshot) Regions() []string {
	var out []string
	for _, n := range s.Nodes {
		if i, ok := slices.BinarySearch(out, n.Region); !ok {
			out = slices.Insert(out, i, n.Region)
		}
	}
	return out
}
