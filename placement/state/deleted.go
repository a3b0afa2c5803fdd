package state

// DeletedRoomPrefix, followed by a room's SID, is the key of the entry that marks the room as deleted. Package node/rooms
// writes these tombstones. Apply ignores them, because stored logs must replay unchanged, so the leader checks them
// before it proposes.
const DeletedRoomPrefix = "deleted-room/"

// RoomDeleted reports whether the room with the given SID has a tombstone.
func (s *State) RoomDeleted(sid string) bool {
	return sid != "" && s.Entry(DeletedRoomPrefix+sid) != nil
}
