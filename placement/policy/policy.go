// Package policy decides which node serves a participant. It has no side effects: Join takes a view of the cluster, a
// room and a request, and returns a node. It sums each node's costs, expressed as milliseconds of latency or an
// equivalent penalty, and chooses the node with the lowest total. Explain returns those costs.
//
// Two rules are hard constraints rather than costs: a room is served only in its allowed regions, and nodes that are
// draining or have left get no participants.
//
// Mover decides which meetings leave a node that keeps shedding video. Reachability and Detour keep clients away
// from nodes whose media ports they cannot reach. SpreadVoters chooses the Raft voters.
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

// ErrNoNode indicates that no node can serve the participant, because there are no nodes or the request excludes all of
// them.
var ErrNoNode = errors.New("policy: no node is serving")

// ErrRegionNotAllowed indicates that there are nodes, but none in a region that the room allows. Join appends the
// allowed regions to the message.
var ErrRegionNotAllowed = errors.New("no node is accepting participants in the room's allowed regions")

// Request is a request to assign a participant to a node.
type Request struct {
	Room     string
	Settings *meshpb.RoomSettings // for a new room; the allowed regions also apply to an existing one
	Region   string               // the participant's region; may be empty or have no nodes
	Entry    string               // node that the participant connected to; fallback for Region
	Avoid    []string             // nodes that just failed to serve the participant
	// Recent holds the number of participants placed on each node since its load was measured. Without it, a burst of
	// joins would all go to the node that had the lowest load a few seconds ago.
	Recent map[string]int
}

// Plan is the result of Join.
type Plan struct {
	Node   string
	Region string // the node's region
	// New is true if the node does not serve the room yet.
	New  bool
	Cost float64 // milliseconds
}

// Costs are in milliseconds of one-way latency, or an equivalent penalty.
const (
	// crossRegionCost is added if the participant has to connect to another region. The public Internet between regions
	// drops and delays packets, whereas inter-node links recover from loss. The cost exceeds newNodeCost and any
	// estimated inter-region latency (unknownRTT), because estimates are inaccurate shortly after nodes start.
	// Participants therefore stay in their own region unless the measured latencies are transoceanic.
	crossRegionCost = 150.0
	// newNodeCost is added if the node does not serve the room yet, because it would first have to fetch every track.
	// It is lower than crossRegionCost, so a participant gets a node in its own region even if another region already
	// serves the room.
	newNodeCost = 20.0
	// restartRiskCost applies when a participant's node is draining. It is added for every node whose uptime exceeds
	// recentRestart or half the draining node's uptime: in a rolling restart such a node may be next, and the
	// participant would have to migrate again. It is higher than newNodeCost, because a node that has just restarted
	// serves no rooms.
	restartRiskCost = 25.0
	recentRestart   = 30 * time.Minute
	// unknownRTT is the RTT assumed between regions when there is no measurement.
	unknownRTT = 100 * time.Millisecond
	// localRTT is the RTT assumed within a region when there is no measurement.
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

// Explain returns the cost of every node. Eligible nodes come first, cheapest first, followed by the other nodes in
// name order.
func Explain(v view.Snapshot, room *meshpb.Room, req Request) []Row {
	c := locate(v, req)
	serving := serving(v, room)
	var maxUptime time.Duration // uptime up to which a node counts as just restarted; 0 unless the participant's node is draining
	for _, name := range req.Avoid {
		if n, ok := v.Node(name); ok && n.State == view.Draining {
			maxUptime = min(recentRestart, v.At.Sub(n.Started)/2)
		}
	}
	rows := make([]Row, 0, len(v.Nodes))
	for _, n := range v.Nodes {
		row := Row{Node: n.Name, Region: n.Region, tie: tiebreak(req.Room, n.Name)}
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
			if maxUptime > 0 && v.At.Sub(n.Started) > maxUptime {
				row.Again = restartRiskCost
			}
		}
		rows = append(rows, row)
	}
	refuseUnreachable(v, rows)
	penaliseShedding(v, rows)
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

// serving returns the nodes in v that serve room.
func serving(v view.Snapshot, room *meshpb.Room) []view.Node {
	var out []view.Node
	for _, name := range state.ServingNodes(room) {
		if n, ok := v.Node(name); ok && n.State != view.Left {
			out = append(out, n)
		}
	}
	return out
}

// tiebreak orders nodes of equal cost by rendezvous hashing, so that different rooms get different nodes and a given
// room always gets the same node.
func tiebreak(room, node string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(room))
	h.Write([]byte{0})
	h.Write([]byte(node))
	// Mix the bits: for names that differ only at the end, FNV hashes differ mainly in the low bits.
	x := h.Sum64()
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd // constant from MurmurHash3's finalizer
	return x ^ x>>33
}
