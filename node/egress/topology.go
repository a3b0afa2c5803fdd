package egress

import (
	"slices"
	"time"

	"maille/node/limits/overload"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// topology answers which nodes are alive, and which of them may process a recording. It has no state of its own.
type topology struct{ *env }

// room returns the state of a room, or nil if the room does not exist.
func (t *topology) room(name string) *meshpb.Room { return t.deps.Raft.State().Room(name) }

// regionsOf returns the regions in which a recording's media may be processed, or nil if there is no limit. inferred is
// true if the room has closed and the record names no regions. The oldest stored records never do, so the result
// then comes from room_regions.
func (t *topology) regionsOf(rec *meshpb.Recording, info *livekit.EgressInfo) (regions []string, inferred bool) {
	if room := t.room(info.RoomName); room != nil && room.Epoch == rec.RoomEpoch {
		return room.Settings.GetAllowedRegions(), false
	}
	if len(rec.Regions) > 0 {
		return rec.Regions, false
	}
	return t.deps.Config.AllowedRegions(info.RoomName), true
}

// mayProcess reports whether a node may read a recording's media.
func (t *topology) mayProcess(rec *meshpb.Recording, info *livekit.EgressInfo, node string) bool {
	regions, inferred := t.regionsOf(rec, info)
	if inferred && (node == rec.Node || slices.Contains(rec.OnlyOn, node)) {
		return true // the rule may be newer than the recording, whose media is already on that node
	}
	return len(regions) == 0 || slices.Contains(regions, t.regionOf(node))
}

// inRegion returns those of the nodes that may read a recording's media.
func (t *topology) inRegion(rec *meshpb.Recording, info *livekit.EgressInfo, nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return !t.mayProcess(rec, info, n) })
}

// regionOf returns the region of a node, or "" if it is unknown.
func (t *topology) regionOf(node string) string {
	if node == t.cluster.Self() {
		return t.deps.Config.Region
	}
	if n, _ := t.cluster.Members().Node(node); n.Region != "" {
		return n.Region
	}
	return t.deps.Raft.State().Node(node).GetRegion()
}

// mayServe reports whether a room may be served on a node.
func (t *topology) mayServe(room *meshpb.Room, node string) bool {
	return state.Allowed(room.Settings, t.regionOf(node))
}

// overloadedLast moves the nodes that refuse new recordings to the end. It uses the load from gossip even for this
// node, so that all nodes arrive at the same order.
func (t *topology) overloadedLast(nodes []string) []string {
	members := t.cluster.Members()
	var free, overloaded []string
	for _, name := range nodes {
		if n, _ := members.Node(name); overload.Recording.RefusedAt(n.Load.Overload) {
			overloaded = append(overloaded, name)
		} else {
			free = append(free, name)
		}
	}
	return append(free, overloaded...)
}

// anyDown reports whether any node of the cluster is not alive.
func (t *topology) anyDown() bool {
	nodes := t.cluster.Nodes()
	return len(t.cluster.Succession(nodes)) < len(nodes)
}

// runsElsewhere reports whether node is another node that is alive.
func (t *topology) runsElsewhere(node string) bool {
	return node != t.cluster.Self() && t.cluster.Health(node).Alive()
}

// lastAlive returns the latest time at which a recording's node may still have been running it, or ifAlive if that node
// is alive. ifAlive is by this node's clock, and the result by the recording's. It is an upper bound: if this node has
// restarted since the failure, it knows only that the failure happened before the restart.
func (t *topology) lastAlive(rec *meshpb.Recording, ifAlive time.Time) time.Time {
	written := time.Unix(0, rec.BeatNs)
	if rec.Node == "" { // the last write released the recording
		return written
	}
	if h := t.cluster.Health(rec.Node); !h.Alive() {
		ifAlive = h.DownSince
	}
	return slices.MaxFunc([]time.Time{t.clockOf(rec).At(ifAlive), written}, time.Time.Compare)
}

// lost reports whether a recording's node has been down for longer than the chunk retention period.
func (t *topology) lost(rec *meshpb.Recording) bool {
	return t.clockOf(rec).Now().Sub(t.lastAlive(rec, time.Now())) > chunkRetention
}
