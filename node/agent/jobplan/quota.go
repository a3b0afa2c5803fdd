package jobplan

import "fmt"

// Usage is a number of store entries and their total size.
type Usage struct{ Entries, Bytes int }

// Plus returns the sum of two usages.
func (u Usage) Plus(v Usage) Usage { return Usage{u.Entries + v.Entries, u.Bytes + v.Bytes} }

// Minus returns the difference of two usages.
func (u Usage) Minus(v Usage) Usage { return Usage{u.Entries - v.Entries, u.Bytes - v.Bytes} }

func (u Usage) exceeds(v Usage) bool { return u.Entries > v.Entries || u.Bytes > v.Bytes }

// without returns u reduced by one nth.
func (u Usage) without(n int) Usage { return Usage{u.Entries - u.Entries/n, u.Bytes - u.Bytes/n} }

const (
	// Large rooms cannot use one in ordinaryReserve entries and bytes of a table, which are kept for ordinary rooms.
	ordinaryReserve = 2
	// No room can use one in deletionReserve entries and bytes of a table. Deleting a dispatch from a room's settings
	// writes an entry, and nodes that admit entries concurrently can overshoot.
	deletionReserve = 10
)

// Quota divides a table between the rooms.
type Quota struct {
	Name string // describes the entries
	// Table and Room are the limits for the cluster and for one room. A room that exceeds Ordinary counts as large.
	Table, Room, Ordinary Usage
}

// Check returns an error if a write is not allowed. table and room are the usages that the write would result in.
func (q Quota) Check(table, room Usage) error {
	switch {
	case room.exceeds(q.Room):
		return fmt.Errorf("the room has reached its limit of %d %s or %d MiB; use fewer, or less metadata", q.Room.Entries, q.Name, q.Room.Bytes>>20)
	case table.exceeds(q.Table.without(deletionReserve)):
		return fmt.Errorf("the cluster's quota for %s is used up; retry when other rooms have ended", q.Name)
	case room.exceeds(q.Ordinary) && table.exceeds(q.Table.without(ordinaryReserve)):
		return fmt.Errorf("the rest of the cluster's quota for %s is reserved for rooms with at most %d entries and %d KiB; use fewer, or less metadata",
			q.Name, q.Ordinary.Entries, q.Ordinary.Bytes>>10)
	}
	return nil
}
