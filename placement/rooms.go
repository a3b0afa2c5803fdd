package placement

import (
	"time"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

const (
	// reportInterval is how often nodes report to the leader. Reports older than reportTTL are ignored.
	reportInterval = 2 * time.Second
	reportTTL      = 4 * reportInterval
	// joinGrace is how long a room is kept open after a join was handled, because the participant may not have
	// connected yet.
	joinGrace = 30 * time.Second
	// holdDown is how long a node must be missing before it is removed from its rooms, so that a node that briefly
	// drops out of gossip does not lose its rooms.
	holdDown = 10 * time.Second
	// idleTimeout is how long a node stays assigned to a room whose participants are all on other nodes. A node that is
	// running a recording of the room stays assigned.
	idleTimeout = time.Minute
	// maxCommands limits the number of commands that the leader commits in one maintenance round, so that it acts on
	// observations that are at most about 2 s old. Any remaining commands are committed in the next round.
	maxCommands = 8 * maxLeaderCommits

	// LiveKit's defaults, for rooms whose settings have no timeouts.
	defaultEmptyTimeout     = 5 * time.Minute
	defaultDepartureTimeout = 20 * time.Second
)

// roomCommands returns the room maintenance commands that the leader should commit. They close rooms that have timed
// out and remove dead or idle nodes from rooms. It has no side effects.
func roomCommands(st *state.State, o observed) []*meshpb.Command {
	var out []*meshpb.Command
	for room := range st.Rooms() {
		if len(out) >= maxCommands {
			return out
		}
		deleted := st.RoomDeleted(room.GetSid()) // the deleting node can fail after writing the tombstone
		if deleted || canClose(room, st.RoomVisited(room.GetEpoch()), o) {
			out = append(out, CloseCommand(room))
			continue
		}
		for _, node := range state.ServingNodes(room) {
			if o.missingFor(node) >= holdDown || o.presences[node].left || idle(room, node, o) {
				out = append(out, &meshpb.Command{Body: &meshpb.Command_UnserveRoom{UnserveRoom: &meshpb.UnserveRoom{
					Name: room.GetName(), Epoch: room.GetEpoch(), Node: node,
				}}})
			}
		}
	}
	return out
}

// CloseCommand returns the command that removes a room from the Raft state.
func CloseCommand(room *meshpb.Room) *meshpb.Command {
	return &meshpb.Command{Body: &meshpb.Command_CloseRoom{CloseRoom: &meshpb.CloseRoom{Name: room.GetName(), Epoch: room.GetEpoch()}}}
}

// canClose reports whether a room can be closed. Every serving node must have reported recently, for the current epoch,
// that the room has been empty for its timeout. The room therefore stays open if any node has participants or has not
// reported. marked is true if the Raft state marks the room as visited.
func canClose(room *meshpb.Room, marked bool, o observed) bool {
	if fresh(o.lastJoins[room.GetName()], o.now, joinGrace) {
		return false
	}
	nodes := state.ServingNodes(room)
	if len(nodes) == 0 {
		return canCloseUnserved(room, marked, o)
	}
	created, visited := time.UnixMilli(room.GetCreatedMs()), marked || o.reportedVisit(room)
	for _, node := range nodes {
		empty, visitedThere, ok := o.emptyFor(room, node)
		timeout, restarted := emptyTimeout(room), o.presences[node].started.After(created)
		switch {
		case visited && restarted && !visitedThere:
			timeout = max(departureTimeout(room), resumeGrace)
		case visited:
			timeout = departureTimeout(room)
		case restarted && o.now.Sub(created) >= timeout:
			// The node's timer has restarted with it. Otherwise the timer is preferred, because created is from another
			// leader's clock.
			timeout = min(timeout, max(departureTimeout(room), resumeGrace))
		}
		if !ok || empty < timeout {
			return false
		}
	}
	return true
}

// canCloseUnserved is canClose for a room that has lost all its nodes. Its participants may reconnect, so it stays open
// for a while.
func canCloseUnserved(room *meshpb.Room, visited bool, o observed) bool {
	since, ok := o.unservedSince[room.GetEpoch()]
	if !ok || o.now.Sub(since) < max(departureTimeout(room), joinGrace) {
		return false
	}
	for _, rep := range o.nodeReports {
		r := rep.rooms[room.GetName()]
		if r.GetEpoch() != room.GetEpoch() {
			continue
		}
		if r.GetEmptyForMs() == 0 && fresh(rep.at, o.now, reportTTL) { // the node still needs the room
			return false
		}
		visited = visited || r.GetVisited()
	}
	// CreateRoom has promised the empty timeout to the first participant. CreatedMs is from another clock.
	age := max(o.now.Sub(time.UnixMilli(room.GetCreatedMs())), o.now.Sub(since))
	return visited || !room.GetSettings().GetCreatedByApi() || age >= emptyTimeout(room)
}

// emptyFor returns how long room has had no human participants on node, and whether it ever had any there. ok is false
// if the room has human participants on the node, or if there is no valid report from the node.
func (o observed) emptyFor(room *meshpb.Room, node string) (d time.Duration, visited, ok bool) {
	rep, found := o.nodeReports[node]
	if !found || !fresh(rep.at, o.now, reportTTL) || o.missingFor(node) > 0 {
		return 0, false, false
	}
	r := rep.rooms[room.GetName()]
	if r == nil || r.GetEpoch() != room.GetEpoch() || r.GetParticipants() > r.GetMachines() {
		return 0, false, false
	}
	return time.Duration(r.GetEmptyForMs())*time.Millisecond + o.now.Sub(rep.at), r.GetVisited(), true
}

func idle(room *meshpb.Room, node string, o observed) bool {
	d, _, ok := o.emptyFor(room, node)
	r := o.nodeReports[node].rooms[room.GetName()]
	return ok && d >= idleTimeout && r.GetParticipants() == 0 && !r.GetRecorded() && !fresh(o.lastJoins[room.GetName()], o.now, joinGrace) && hasParticipants(room, o)
}

// hasParticipants reports whether any node has participants in room.
func hasParticipants(room *meshpb.Room, o observed) bool {
	for _, node := range state.ServingNodes(room) {
		rep := o.nodeReports[node]
		r := rep.rooms[room.GetName()]
		if fresh(rep.at, o.now, reportTTL) && r.GetEpoch() == room.GetEpoch() && r.GetParticipants() > 0 {
			return true
		}
	}
	return false
}

func fresh(at, now time.Time, ttl time.Duration) bool { return !at.IsZero() && now.Sub(at) <= ttl }

func emptyTimeout(r *meshpb.Room) time.Duration {
	if s := r.GetSettings().GetEmptyTimeoutS(); s > 0 {
		return time.Duration(s) * time.Second
	}
	return defaultEmptyTimeout
}

func departureTimeout(r *meshpb.Room) time.Duration {
	if s := r.GetSettings().GetDepartureTimeoutS(); s > 0 {
		return time.Duration(s) * time.Second
	}
	return defaultDepartureTimeout
}
