package placement

import (
	"time"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

const (
	// VisitLife is the lifetime of the mark of a visited room. The leader deletes the mark when the room closes, and
	// writes it again if the room outlasts it.
	VisitLife = 24 * time.Hour
	// visitTombstoneLife lets every node see a deletion before it expires; see state.State.ChangedSince.
	visitTombstoneLife = time.Minute
	// maxVisitChanges keeps a command at about 200 kB. The remaining changes follow in the next maintenance round.
	maxVisitChanges = 4096
	// resumeGrace is the minimum departure timeout after a node has restarted. Participants may have been connected
	// when it failed, and events.ResumeTimeout gives them 15 s to return.
	resumeGrace = 20 * time.Second
)

// visitCommand returns the command that brings the marks of visited rooms up to date, or nil. It deletes the marks of
// closed rooms, and adds those that no node has written: for a room that was provisional when its first participant
// joined. It has no side effects.
func visitCommand(st *state.State, o observed, self string) *meshpb.Command {
	write := &meshpb.WriteEntries{Overwrite: true}
	add := func(key string, life time.Duration, deleted bool) {
		if len(write.Entries) < maxVisitChanges {
			write.Entries = append(write.Entries, &meshpb.Entry{
				Key: key, Deleted: deleted,
				Node: self, Version: o.now.UnixNano(), ExpiresMs: o.now.Add(life).UnixMilli(),
			})
		}
	}
	open := map[string]bool{}
	for room := range st.Rooms() {
		key := state.VisitedRoomPrefix + state.VisitID(room.GetEpoch())
		open[key] = true
		if !st.RoomVisited(room.GetEpoch()) && o.reportedVisit(room) {
			add(key, VisitLife, false)
		}
	}
	for e := range st.EntriesUnder(state.VisitedRoomPrefix) {
		if !e.Deleted && !open[e.Key] {
			add(e.Key, visitTombstoneLife, true)
		}
	}
	if len(write.Entries) == 0 {
		return nil
	}
	return &meshpb.Command{Body: &meshpb.Command_WriteEntries{WriteEntries: write}}
}

// reportedVisit reports whether a serving node has seen a participant in room.
func (o observed) reportedVisit(room *meshpb.Room) bool {
	for _, node := range state.ServingNodes(room) {
		if r := o.nodeReports[node].rooms[room.GetName()]; r.GetEpoch() == room.GetEpoch() && r.GetVisited() {
			return true
		}
	}
	return false
}
