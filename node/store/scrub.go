package store

import (
	"time"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// Scrub makes each node remove from its Raft log and snapshots what this node has deleted so far, and all else that is
// deleted or has expired. It never blocks, and takes effect once there is a quorum, unless this node stops before.
func (s *Store) Scrub() {
	s.scrubDue.Store(true)
	s.wakeCommitter()
}

// Scrubbed returns when any node last had a scrub committed, or the Unix epoch.
func (s *Store) Scrubbed() time.Time {
	return time.Unix(0, s.cfg.Raft.State().Entry(state.ScrubKey).GetVersion())
}

func (s *Store) scrubEntry() *meshpb.Entry {
	return &meshpb.Entry{
		Key: state.ScrubKey, Node: s.cfg.Cluster.Self(), Version: s.cfg.Cluster.Now().UnixNano(),
		ExpiresMs: time.Now().Add(Forever).UnixMilli(),
	}
}

func (s *Store) commitScrub() bool {
	_, err := s.submit(s.ctx, &meshpb.WriteEntries{Entries: []*meshpb.Entry{s.scrubEntry()}, Overwrite: true})
	return err == nil
}
