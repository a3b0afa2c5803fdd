package state

import (
	"bytes"

	meshpb "maille/proto/mesh"
)

// Guards returns the guards of a command, which may be nil.
func Guards(c *meshpb.WriteEntries) []*meshpb.Entry {
	if uint64(c.GetGuards()) >= uint64(len(c.GetEntries())) {
		return nil
	}
	return c.Entries[:c.Guards]
}

// CheckGuards returns nil if a command may be proposed, and otherwise its result. Apply does not make this check,
// because stored logs must replay unchanged.
func (s *State) CheckGuards(c *meshpb.WriteEntries) *meshpb.Result {
	for _, guard := range Guards(c) {
		if s.Entry(guard.Key).GetVersion()+1 == guard.Version {
			continue
		}
		e := c.Entries[len(c.Entries)-1]
		stored := s.Entry(e.Key)
		// A retry conflicts with its own first attempt.
		retried := stored != nil && stored.Node == e.Node && stored.Version >= e.Version && stored.ExpiresMs == e.ExpiresMs &&
			bytes.Equal(stored.Value, e.Value)
		return &meshpb.Result{Conflict: !retried, Index: s.Index(), Version: stored.GetVersion()}
	}
	return nil
}
