package store

import meshpb "maille/proto/mesh"

// The methods in this file serve package node/store/legacy, while it imports the entries of store format 1.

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
