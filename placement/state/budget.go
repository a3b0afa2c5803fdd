package state

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	meshpb "maille/proto/mesh"
)

// A meeting's host can set its metadata, so rooms with large settings get only a share of MaxBytes. The leader checks
// the budget before it proposes a command. Apply cannot check it, because stored logs must replay unchanged.
const (
	// OrdinarySize is the size in bytes up to which a room's settings count as ordinary. It fits a few agents, a
	// recording request and the metadata that meeting applications set.
	OrdinarySize = 4 << 10
	// LargeBudget limits the combined settings of all larger rooms, in bytes.
	LargeBudget = MaxBytes / 2
	// Budget limits all room records, in bytes. The rest of MaxBytes is reserved for serving nodes, for commands that are
	// checked concurrently, and for shrinking a room: Apply rejects an update unless both versions fit in MaxBytes.
	Budget = MaxBytes - 4<<20
)

// Usage is the number of bytes that are used of Budget and of LargeBudget, and the number of large rooms.
type Usage struct {
	Bytes, LargeBytes, LargeRooms int
}

func (s *State) Usage() Usage { return Usage{s.bytes, s.largeBytes, s.largeRooms} }

// count adds a room to the usage if sign is 1, and subtracts it if sign is -1. r may be nil.
func (s *State) count(r *meshpb.Room, sign int) {
	if r == nil {
		return
	}
	s.numRooms += sign
	s.bytes += sign * proto.Size(r)
	if size := LargeSize(r.GetSettings()); size > 0 {
		s.largeBytes += sign * size
		s.largeRooms += sign
	}
}

// LargeSize returns the number of bytes that settings use of LargeBudget, which is 0 for an ordinary room.
func LargeSize(settings *meshpb.RoomSettings) int {
	if size := proto.Size(settings); size > OrdinarySize {
		return size
	}
	return 0
}

// CheckBudget returns an error unless a room can be opened with settings, or its settings can be replaced by them. An
// open room can always shrink, and can use up to OrdinarySize while any of the reserve is left for it.
func (s *State) CheckBudget(name string, settings *meshpb.RoomSettings) error {
	room := s.Room(name)
	size, large := proto.Size(settings), LargeSize(settings)
	growth, limit := size-proto.Size(room.GetSettings()), Budget
	if room != nil && large == 0 {
		limit += (MaxBytes - Budget) / 2
	}
	switch {
	case room != nil && growth <= 0:
	case large > 0 && s.largeBytes-LargeSize(room.GetSettings())+large > LargeBudget:
		return fmt.Errorf("room %q has %d bytes of metadata and settings, and the cluster's %d MiB for rooms with more than %d bytes are used up; "+
			"shorten the metadata, or close other large rooms", name, size, LargeBudget>>20, OrdinarySize)
	case s.bytes+growth > limit:
		return fmt.Errorf("the cluster's %d MiB for room records are used up; close rooms that are no longer needed", Budget>>20)
	}
	return nil
}
