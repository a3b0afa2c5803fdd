package state

import "strconv"

// VisitedRoomPrefix, followed by a room's VisitID, is the key of the entry that marks the room as visited: a
// participant has joined it, so its departure timeout applies instead of its empty timeout. The mark is not a field of
// the room, because stored logs must replay unchanged.
const VisitedRoomPrefix = "visited-room/"

// VisitID returns the ID of the mark for the room with the given epoch.
func VisitID(epoch uint64) string { return strconv.FormatUint(epoch, 10) }

// RoomVisited reports whether the room with the given epoch is marked as visited.
func (s *State) RoomVisited(epoch uint64) bool {
	e := s.Entry(VisitedRoomPrefix + VisitID(epoch))
	return e != nil && !e.Deleted
}
