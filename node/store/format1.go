package store

import (
	"context"
	"time"

	meshpb "maille/proto/mesh"
)

// Raft cannot hold entries while the cluster uses store format 1. Package node/store/legacy replicates them instead, through
// the methods in this file. Delete this file when that package is deleted.

// Divert registers fn to intercept writes. If fn returns true, it must have passed the entry to Learn, and the Store
// neither announces nor commits the entry. Call Divert before any write.
func (s *Store) Divert(fn func(*meshpb.Entry) bool) { s.divert = fn }

func (s *Store) diverted(e *meshpb.Entry) bool { return s.divert != nil && s.divert(e) }

const (
	// startupPeriod is how long a new cluster may take to form and to leave format 1.
	startupPeriod = 30 * time.Second
	// switchTimeout covers one round of node reports, and stays below the 10 s timeout of the server SDKs.
	switchTimeout = 7 * time.Second
)

// ExpectSwitch says that this node is new, so its cluster probably leaves format 1 within seconds. Call it before any
// write.
func (s *Store) ExpectSwitch() { s.switchBy = time.Now().Add(startupPeriod) }

// AwaitSwitch briefly waits for an expected switch to format 2, after which a transaction's locks affect all nodes.
func (s *Store) AwaitSwitch(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, min(switchTimeout, time.Until(s.switchBy)))
	defer cancel()
	s.await(ctx, func() bool { return s.base.Format() >= 2 })
}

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
