// Package policy decides which node serves a participant. It is pure: Join takes a view of the
// cluster, a room and a request, and returns a node. It adds up the costs of each node, in
// milliseconds of delay or what is worth as much, and chooses the lowest sum. Explain returns
// these costs.
//
// Two rules have no cost because they are never broken: a room is only served in its allowed
// regions, and nodes that drain or left get no participants.
package policy

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
	"time"

	"maille/mesh/view"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// ErrNoNode says that no node can serve the participant: there is none, or the request excludes
// all of them.
var ErrNoNode = errors.New("policy: no node is serving")

// ErrRegionNotAllowed says that there are nodes, but none in a region that the room allows. Join adds these regions.
var ErrRegionNotAllowed = errors.New("no node takes people in the regions that may serve the room")

// Request asks for a node for one participant.
type Request struct {
	Room     string
	Settings *meshpb.RoomSettings // of a room that does not exist yet; their allowed regions always hold
	Region   string               // the participant's region; may be empty, or one without nodes
	Entry    string               // node that the participant connected to; used if Region is not enough
	Avoid    []string             // nodes that just failed to serve the participant
	// Recent has the number of participants placed on each node since its load was measured.
	// Without it, a burst of joins would all go to the node that had the lowest load seconds
	// ago.
	Recent map[string]int
}

// Plan is the result of Join.
type Plan struct {
	Node   string
	Region string // the node's region
	// New says that the node does not serve the room yet.
	New  bool
	Cost float64 // milliseconds
}

// Costs in milliseconds of one-way delay, or what is worth as much.
const (
	// crossing is added if the participant has to connect to another region. The public
	// Internet between regions loses and delays packets, which links between nodes repair. The
	// cost is higher than newNode and than any estimated delay between regions (unknownRTT),
	// because estimates are rough while nodes are young. So participants get their own region,
	// unless the measured delays are those of an ocean.
	crossing = 150.0
	// newNode is added if the node does not serve the room yet, because it has to fetch every
	// track first. It is lower than crossing: a participant gets a node in the own region even
	// if another region already serves the room.
	newNode = 20.0
	// again is added for a participant whose node drains, if the node has run for longer than restarted, or more
	// than half as long as the one that drains: where nodes restart one after the other, it may be the next, and would
	// move the participant again. It is higher than newNode, because nobody is left on a node that has just restarted.
	again     = 25.0
	restarted = 30 * time.Minute
	// unknownRTT is assumed between regions without a measurement.
	unknownRTT = 100 * time.Millisecond
	// localRTT is assumed within a region without a measurement.
	localRTT = time.Millisecond
)

// Join returns the node that should serve the participant. room is nil if it does not exist.
func Join(v view.Snapshot, room *meshpb.Room, req Request) (Plan, error) {
	rows := Explain(v, room, req)
	if len(rows) > 0 && rows[0].Eligible() {
		r := rows[0]
		return Plan{Node: r.Node, Region: r.Region, New: !r.Serves, Cost: r.Cost()}, nil
	}
	for _, r := range rows {
		if r.Refused == RefusedRegion {
			allowed, _ := state.Common(room.GetSettings().GetAllowedRegions(), req.Settings.GetAllowedRegions())
			return Plan{}, fmt.Errorf("%w: %s", ErrRegionNotAllowed, strings.Join(allowed, ", "))
		}
	}
	return Plan{}, ErrNoNode
}

// Explain returns the cost of every node: first those that can be chosen, cheapest first, then
// the others by name.
func Explain(v view.Snapshot, room *meshpb.Room, req Request) []Row {
	c := locate(v, req)
	serving := serving(v, room)
	var young time.Duration // up to this age a node has restarted already; 0 unless the participant's own drains
	for _, name := range req.Avoid {
		if n, ok := v.Node(name); ok && n.State == view.Draining {
			young = min(restarted, v.At.Sub(n.Started)/2)
		}
	}
	rows := make([]Row, 0, len(v.Nodes))
	for _, n := range v.Nodes {
		row := Row{Node: n.Name, Region: n.Region, tie: tie(req.Room, n.Name)}
		row.Serves = slices.ContainsFunc(serving, func(s view.Node) bool { return s.Name == n.Name })
		switch {
		case n.State != view.Serving:
			row.Refused = Refusal(n.State.String())
		case !state.Allowed(req.Settings, n.Region), !state.Allowed(room.GetSettings(), n.Region):
			row.Refused = RefusedRegion
		case slices.Contains(req.Avoid, n.Name):
			row.Refused = RefusedAvoid
		default:
			row.score(v, n, c, serving, req)
			if young > 0 && v.At.Sub(n.Started) > young {
				row.Again = again
			}
		}
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b Row) int {
		if a.Eligible() != b.Eligible() {
			if a.Eligible() {
				return -1
			}
			return 1
		}
		if a.Eligible() {
			return cmp.Or(cmp.Compare(a.Cost(), b.Cost()), cmp.Compare(a.tie, b.tie), cmp.Compare(a.Node, b.Node))
		}
		return cmp.Compare(a.Node, b.Node)
	})
	return rows
}

// serving returns the nodes of the view that serve room.
func serving(v view.Snapshot, room *meshpb.Room) []view.Node {
	var out []view.Node
	for _, name := range state.ServingNodes(room) {
		if n, ok := v.Node(name); ok && n.State != view.Left {
			out = append(out, n)
		}
	}
	return out
}

// tie orders nodes of equal cost by rendezvous hashing: different rooms get different nodes,
// and the same room always gets the same one.
func tie(room, node string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(room))
	h.Write([]byte{0})
	h.Write([]byte(node))
	// For names that differ only at the end, FNV changes mainly the low bits.
	x := h.Sum64()
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd // constant from MurmurHash3's finalizer
	return x ^ x>>33
}
