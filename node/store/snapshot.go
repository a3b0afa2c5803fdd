package store

import (
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// Snapshot returns the Raft state together with the durable entries that are in effect on this node but not in Raft:
// provisional entries, and those that it has yet to import. The result is for a backup, and must not be replicated.
func (s *Store) Snapshot() *state.State {
	s.follow()
	s.mu.Lock()
	base := s.base
	var extra []*meshpb.Entry
	for _, o := range s.durable {
		extra = append(extra, o.Entry)
	}
	s.mu.Unlock()
	return base.WithEntries(extra)
}
