package store

import (
	meshpb "maille/proto/mesh"
)

// Raft cannot hold entries while the cluster has store format 1. Package node/legacy replicates them instead, through
// the methods in this file. Delete it together with that package.

// Divert offers each write to fn first. If fn returns true, it has passed the entry to Learn, and the Store neither
// announces nor commits it. Call Divert before any write.
func (s *Store) Divert(fn func(*meshpb.Entry) bool) { s.divert = fn }

func (s *Store) diverted(e *meshpb.Entry) bool { return s.divert != nil && s.divert(e) }

// Learn makes entries readable on this node until Raft's state has them, or until Unlearn.
func (s *Store) Learn(entries ...*meshpb.Entry) {
	s.update(func(refresh func(string)) {
		for _, e := range entries {
			if s.addOverlay(&overlayEntry{Entry: e}) {
				refresh(e.Key)
			}
		}
	})
}

// Unlearn drops the entries from Learn that Raft's state does not have.
func (s *Store) Unlearn() {
	s.follow()
	s.update(func(refresh func(string)) {
		for key, o := range s.overlay {
			if o.source == "" {
				s.removeOverlay(key)
				refresh(key)
			}
		}
	})
}
