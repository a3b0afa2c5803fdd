package rooms

import (
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/store"
	"maille/placement"
	"maille/placement/state"
)

// visitedKind marks the rooms that have had a participant, so that they close on time after their nodes have failed.
// The leader reads and deletes the marks. The quota is twice state.MaxRooms, to leave space for closed rooms.
var visitedKind = store.Kind{
	Name: "visited rooms", Prefix: state.VisitedRoomPrefix, MaxEntries: 200_000, MaxBytes: 16 << 20,
	Life: placement.VisitLife,
}

// Visited writes a provisional mark, so the join does not wait for Raft, and this node may fail before its next report.
func (e env) Visited(epoch uint64) {
	id := state.VisitID(epoch)
	if _, marked := e.s.visited.Get(id); !marked && epoch > 0 {
		_ = e.s.visited.Put(id, new(emptypb.Empty)) // if the table is full, the leader writes the mark later
	}
}
