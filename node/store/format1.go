package store

import (
	meshpb "maille/proto/mesh"
)

// Raft cannot hold entries while the cluster uses store format 1. Package node/legacy replicates them instead, through
// the methods in this file. Delete this file when that package is deleted.

// Divert registers fn to intercept writes. If fn returns true, it must have passed the entry to Learn, and the Store
// neither announces nor commits the entry. Call Divert before any write.
func (s *Store) Divert(fn func(*meshpb.Entry) bool) { s.divert = fn }

func (s *Store) diverted(e *meshpb.Entry) bool { return s.divert != nil && s.divert(e) }

// Learn makes entries readable on this node until they appear in the Raft state or Unlearn is called.
func (s *Store) Learn(entries ...*meshpb.Entry) {
	s.update(func(refresh func(string)) {
		for _, e := range entries {
			if s.addOverlay(&overlayEntry{Entry: e}) {
				refresh(e.Key)
			}
		}
	})
}

// Unlearn drops the entries added by Learn that are not in the Raft state.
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
